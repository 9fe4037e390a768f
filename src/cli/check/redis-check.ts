/**
 * Finds the problems of a Redis or Valkey cluster. kv changes nothing there, so each suggested command is one of that
 * server's own.
 */
import {addressOf, countOf, memberById, memberName} from '../../tools/cluster/cluster-state.ts'
import {counted} from '../../tools/text/units.ts'
import {shellAddress, shellQuote} from '../../tools/text/shell-quote.ts'
import type {ClusterState, MemberState} from '../../tools/cluster/cluster-state.ts'
import type {Asked, Problem} from './problem.ts'

/** Longer lists of ranges are for `--json`. */
const RANGES_CHARS_MAX = 60

function slotText(ranges: string): string {
  const shown =
    ranges.length > RANGES_CHARS_MAX ? `${ranges.slice(0, ranges.lastIndexOf(',', RANGES_CHARS_MAX))},...` : ranges
  return `${counted(countOf(ranges), 'slot')} (${shown})`
}

/** The worst first. */
export function redisProblems(state: ClusterState, {address}: Asked): Problem[] {
  const check = new RedisCheck(state, shellAddress(address))
  const problems = [...check.ofSlots(), ...state.members.flatMap((member) => check.ofNode(member) ?? [])]
  for (const member of state.members)
    if (member.masters > 0 && !member.isDown) problems.push(...check.ofReplicas(member))
  return problems.sort((a, b) => Number(a.severity === 'risk') - Number(b.severity === 'risk'))
}

class RedisCheck {
  readonly #state: ClusterState
  readonly #cli: string
  readonly #asked: string

  constructor(state: ClusterState, asked: string) {
    this.#state = state
    this.#cli = state.product === 'Valkey' ? 'valkey-cli' : 'redis-cli'
    this.#asked = asked
  }

  #on({host, port}: MemberState, words: string): string {
    return `${this.#cli} -h ${shellQuote(host)} -p ${port} ${words}`
  }

  #replicasOf({id}: MemberState): MemberState[] {
    return this.#state.members.filter(({redis, isDown}) => redis!.masterId === id && !isDown)
  }

  ofSlots(): Problem[] {
    const {lost, moves} = this.#state
    const command = `${this.#cli} --cluster fix ${this.#asked}`
    const name = (id: string | null): string => {
      const member = memberById(this.#state, id)
      return member ? addressOf(member) : 'an unknown node'
    }
    const open = moves.map(({buckets, from, to}): Problem => {
      const text = `The migration of ${slotText(buckets)} from ${name(from)} to ${name(to)} is not finished. If no resharding is running, it was interrupted.`
      return {kind: 'half-migrated', severity: 'risk', buckets, text, command}
    })
    if (lost === '') return open
    const text = `No master has ${slotText(lost)}. By default the whole cluster refuses requests then.`
    return [{kind: 'uncovered', severity: 'outage', buckets: lost, text, command}, ...open]
  }

  ofNode(member: MemberState): Problem | null {
    const {isDown, masters, syncing, redis} = member
    const name = memberName(member)
    const risk = (kind: string, text: string, command: string): Problem => ({kind, severity: 'risk', text, command})
    if (isDown && masters > 0) {
      const [replica] = this.#replicasOf(member)
      const cure = replica
        ? 'Start it, or promote its replica, which may lack the last writes.'
        : 'It has no replica: start it.'
      const text = `The master ${name} is down, and with it ${counted(masters, 'slot')}. ${cure}`
      const command = replica ? this.#on(replica, 'CLUSTER FAILOVER TAKEOVER') : this.#on(member, 'PING')
      return {kind: 'master-down', severity: 'outage', text, command}
    }
    const forget = `${this.#cli} --cluster call ${this.#asked} CLUSTER FORGET ${member.id}`
    if (isDown) return risk('node-down', `${name} is down. Start it, or have the others forget it.`, forget)
    if (redis!.silence !== null)
      return risk('silent', `${name} does not answer: ${redis!.silence}`, this.#on(member, 'PING'))
    if (redis!.disagrees)
      return risk(
        'disagrees',
        `${name} and ${this.#asked} disagree on the masters of some slots.`,
        this.#on(member, 'CLUSTER NODES'),
      )
    if (syncing === 0) return null
    return risk(
      'not-in-sync',
      `The replica ${name} is not in sync with its master.`,
      this.#on(member, 'INFO replication'),
    )
  }

  ofReplicas(master: MemberState): Problem[] {
    const [name, replicas] = [memberName(master), this.#replicasOf(master)]
    const flag = this.#state.product === 'Valkey' ? '--cluster-replica' : '--cluster-slave'
    const command = `${this.#cli} --cluster add-node NEW-HOST:PORT ${this.#asked} ${flag} --cluster-master-id ${master.id}`
    if (replicas.length === 0) {
      const text = `The master ${name} has no replica: if it fails, no node serves its ${counted(master.masters, 'slot')}.`
      return [{kind: 'no-replica', severity: 'risk', text, command}]
    }
    const beside = replicas.filter(({host}) => host === master.host).map(addressOf)
    const text = `The master ${name} shares its host with its replica ${beside.join(' and ')}, so they fail together. Add one on another host.`
    return beside.length === 0 ? [] : [{kind: 'same-host', severity: 'risk', text, command}]
  }
}
