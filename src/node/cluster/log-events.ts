/** Writes the cluster core's events to the node's log. */
import {EVENT_KINDS, eventLine, type TimedEvent} from '../../base/monitoring/cluster-event.ts'
import type {ClusterEvent} from '../../core/cluster/cluster-host.ts'
import type {NodeLog} from '../log.ts'

const TOO_NEW = 'another node uses what this kv does not know; install its version here'

/** That of a first entry may have users, with the hashes of their passwords. */
function withoutCatalog(detail: Readonly<Record<string, unknown>>): object {
  const {change} = detail
  return change ? {...detail, change: {...change, catalog: undefined}} : detail
}

export function logEvent(log: NodeLog, name: ClusterEvent, detail: Readonly<Record<string, unknown>>): void {
  if (name === 'entry' || name === 'entry-refused') log.debug(withoutCatalog(detail), name)
  else if (name === 'entry-unknown' || name === 'peer-too-new') log.error(detail, `cluster: ${name}: ${TOO_NEW}`)
  else log.info(detail, `cluster: ${name}`)
}

/**
 * An event of the cluster's history. Its fields stand under `event`, apart from the logger's own `time`. Every restart
 * ends a process, so a node does not warn about the end of its own last one. The other nodes do.
 */
export function logHistoryEvent(log: NodeLog, event: TimedEvent, selfId: string): void {
  const isOwnRestart = event.kind === 'node-down' && event.cause === 'restarted' && event.nodeId === selfId
  log[EVENT_KINDS[event.kind] && !isOwnRestart ? 'warn' : 'info'](
    {event: {...event, text: undefined}},
    eventLine(event),
  )
}
