/** Writes the cluster core's events to the node's log. */
import {EVENT_KINDS, eventLine, type TimedEvent} from '../../base/monitoring/cluster-event.ts'
import type {ClusterEvent} from '../../core/cluster/cluster-host.ts'
import type {NodeLog} from '../log.ts'

const TOO_NEW = 'another node uses what this kv does not know; install its version here'

/** Removes the catalog from a logged entry. The catalog in a cluster's first entry may contain password hashes. */
function withoutCatalog(detail: Readonly<Record<string, unknown>>): object {
  const {change} = detail
  return change ? {...detail, change: {...change, catalog: undefined}} : detail
}

export function logEvent(log: NodeLog, name: ClusterEvent, detail: Readonly<Record<string, unknown>>): void {
  if (name === 'entry' || name === 'entry-refused') log.debug(withoutCatalog(detail), name)
  else if (name === 'entry-unknown' || name === 'peer-too-new') log.error(detail, `cluster: ${name}: ${TOO_NEW}`)
  else log.info(detail, `cluster: ${name}`)
}

/** The node that logs an event. */
interface Witness {
  readonly id: string
  readonly isLeader: boolean
  readonly sharesOutput: boolean
}

/**
 * Logs an event of the cluster's history. Its fields are nested under `event`, so they do not clash with the logger's
 * `time`. Every restart ends a process, so a node logs the end of its own previous process as info. Other nodes warn.
 * Among nodes that share their output, only the leader logs events, and their supervisor warns of ended processes.
 */
export function logHistoryEvent(log: NodeLog, event: TimedEvent, {id, isLeader, sharesOutput}: Witness): void {
  if (sharesOutput && !isLeader) return
  const isKnown = event.kind === 'node-down' && event.cause === 'restarted' && (sharesOutput || event.nodeId === id)
  log[EVENT_KINDS[event.kind] && !isKnown ? 'warn' : 'info']({event: {...event, text: undefined}}, eventLine(event))
}
