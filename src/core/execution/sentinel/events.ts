/**
 * The events that a sentinel publishes when its deployment changes, in Redis' format. Clients parse these messages by
 * position.
 */
import {addressOf, without} from './deployment.ts'
import type {Deployment, Instance} from './deployment.ts'

export type SentinelEvent = readonly [channel: string, message: string]

export const SWITCH_MASTER = '+switch-master'

export function masterText(name: string, {host, port}: Instance): string {
  return `master ${name} ${host} ${port}`
}

export function switchText(name: string, from: Instance, to: Instance): string {
  return `${name} ${from.host} ${from.port} ${to.host} ${to.port}`
}

/** The events for one master name. `quorum` is the number of voters that must agree on a change. */
export function eventsBetween(before: Deployment, after: Deployment, name: string, quorum: number): SentinelEvent[] {
  const {master: from} = before
  const {master: to} = after
  if (from === null || to === null) return []
  const about = (channel: string, kind: 'slave' | 'sentinel', instances: readonly Instance[]): SentinelEvent[] =>
    instances.map((one) => {
      const label = kind === 'slave' ? addressOf(one) : one.id
      return [channel, `${kind} ${label} ${one.host} ${one.port} @ ${name} ${to.host} ${to.port}`]
    })
  const ofSentinels = [
    ...about('+sdown', 'sentinel', without(before.sentinels, after.sentinels)),
    ...about('+sentinel', 'sentinel', without(after.sentinels, before.sentinels)),
  ]
  if (addressOf(from) === addressOf(to)) {
    return [
      ...about('+sdown', 'slave', without(before.replicas, after.replicas)),
      ...about('+slave', 'slave', without(after.replicas, before.replicas)),
      ...ofSentinels,
    ]
  }
  const former = masterText(name, from)
  const ofLoss: SentinelEvent[] = [
    ['+sdown', former],
    ['+odown', `${former} #quorum ${quorum}/${quorum}`],
  ]
  return [
    ...(without([from], after.servers).length > 0 ? ofLoss : []),
    ['+new-epoch', String(after.epoch)],
    ['+failover-end', former],
    [SWITCH_MASTER, switchText(name, from, to)],
    // Redis announces all replicas again. node-redis needs that: it listens for +slave, and not for +switch-master.
    ...about('+slave', 'slave', after.replicas),
    ...ofSentinels,
  ]
}
