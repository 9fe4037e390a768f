/**
 * Finds buckets whose copies share a zone although the cluster has several zones, and reports how many, why, and what
 * helps.
 */
import {formatBuckets} from '../../base/bucket-ranges.ts'
import {isAlone} from '../../tools/cluster/cluster-state.ts'
import {shellAddress, shellQuote} from '../../tools/text/shell-quote.ts'
import {formatCount} from '../../tools/text/units.ts'
import type {ClusterState, MemberState} from '../../tools/cluster/cluster-state.ts'
import type {Asked, Problem} from './problem.ts'

/** The node's failure zone. A node that reports none has its host as its zone. */
export function zoneOfMember({zone, host}: MemberState): string {
  return zone ?? host
}

/** True if the operator has named zones. Zones that are just hosts already show in the addresses. */
export function hasNamedZones({members}: ClusterState): boolean {
  const zones = new Set(members.map(zoneOfMember))
  return zones.size > 1 && members.some((member) => zoneOfMember(member) !== member.host)
}

/** Reports nothing for a cluster in a single zone, because there may be no other. */
export function zoneProblems(state: ClusterState, {address, nodeFlag}: Asked): Problem[] {
  const holders = state.members.filter(({isVoterOnly}) => !isVoterOnly)
  const zones = new Set(holders.map(zoneOfMember))
  if (isAlone(state) || state.replicas === 0 || zones.size < 2) return []
  const close = tooClose(state)
  if (close.length === 0) return []
  const usable = new Set(holders.filter(({isDown, isLeaving}) => !isDown && !isLeaving).map(zoneOfMember))
  const isOne = close.length === 1
  const buckets = formatBuckets(close)
  const what = `${isOne ? '1 bucket has' : `${formatCount(close.length)} buckets have`} all copies in one zone`
  const problem = {kind: 'one-zone', severity: 'risk', buckets} as const
  if (usable.size < 2) {
    const missing = holders.find((member) => !usable.has(zoneOfMember(member)))!
    const text = `${what}, and are lost if it fails as a whole: no node is up in any other. Start one there.`
    const named =
      missing.zone === undefined || missing.zone === missing.host ? '' : ` --zone ${shellQuote(missing.zone)}`
    return [{...problem, text, command: `kv node start --port 0 --join ${shellAddress(address)}${named}`}]
  }
  if (state.isBalancing || state.moves.length > 0) {
    const text = `${what}: replicas in other zones are being created. Wait for them.`
    return [{...problem, text, command: `kv cluster check --wait${nodeFlag}`}]
  }
  return [{...problem, text: `${what}, and no move is in progress.`, command: `kv buckets rebalance${nodeFlag}`}]
}

/** Buckets with several copies, all of them in one zone. */
function tooClose({members, ranges}: ClusterState): number[] {
  const zoneOf = new Map(members.map((member) => [member.slot, zoneOfMember(member)]))
  return ranges.flatMap(([first, last, master, replicas]) => {
    const isApart = replicas.some((slot) => zoneOf.get(slot) !== zoneOf.get(master))
    if (replicas.length === 0 || isApart) return []
    return Array.from({length: last - first + 1}, (_, i) => first + i)
  })
}
