/** Finds the flush that `kv restore --undo` or `--before-event` names in the cluster's history. */
import {parsePosition} from '../../record/log-position.ts'
import {KvError} from '../../errors.ts'
import {HistoryReader} from '../cluster/history.ts'
import {DROP_CAUSE, type HistoryEvent} from '../../base/monitoring/cluster-event.ts'
import type {CutChoice} from '../../datalog/rebuild/cuts.ts'
import type {ClusterLink} from '../cluster/cluster-link.ts'

const LIST = '`kv events --kind flush` lists the flushes with their ids.'
/** A cluster client sends its FLUSHALL to each master. Such flushes within this time count as one. */
const TOGETHER_MS = 5_000

/**
 * `wanted`: the database that the flush must be of, if one was named. Errors: E_NOT_FOUND, E_USAGE, those of the link.
 */
export async function flushEvent(
  link: ClusterLink,
  id: number,
  wanted: number | undefined,
): Promise<{readonly database: number; readonly before: CutChoice; readonly clusterId: string}> {
  const {clusterId} = await link.state()
  const event = requireFlush(await new HistoryReader(link).next(), id)
  const {database} = event
  if (isDrop(event))
    throw new KvError(
      'E_USAGE',
      `Event ${id} is not a flush: ${event.text}.`,
      `Use --undo ${id}, or --db N --until with a time before the drop began.`,
    )
  if (database === undefined)
    throw new KvError('E_USAGE', `Event ${id} is not the flush of one database: ${event.text}.`, `Use --undo ${id}.`)
  if (wanted !== undefined && wanted !== database)
    throw new KvError('E_USAGE', `Event ${id} is a flush of database ${database}, not of ${wanted}.`, LIST)
  return {database, before: cutsOf([event]), clusterId}
}

/** The events that together cover all that the request has deleted. Errors: E_NOT_FOUND, E_USAGE. */
export function eventsOfFlush(history: readonly HistoryEvent[], id: number): HistoryEvent[] {
  const named = requireFlush(history, id)
  if (named.flushId === undefined) return [named]
  const parts = history.filter(({flushId}) => flushId === named.flushId)
  if (isDrop(named)) return parts
  const ofMaster = parts.find(isOfMaster)
  if (!ofMaster) return parts
  const distance = ({time}: HistoryEvent): number => Math.abs(time - ofMaster.time)
  const near = history
    .filter((one) => isOfMaster(one) && distance(one) <= TOGETHER_MS)
    .sort((a, b) => distance(a) - distance(b))
  return [...Map.groupBy([ofMaster, ...near], ({nodeId}) => nodeId).values()].map(([nearest]) => nearest!)
}

/** True for FT.DROPINDEX with DD. */
export function isDrop({cause}: HistoryEvent): boolean {
  return cause === DROP_CAUSE
}

function isOfMaster(event: HistoryEvent): boolean {
  return event.flushId !== undefined && event.database === undefined && !isDrop(event)
}

export function cutsOf(events: readonly HistoryEvent[]): CutChoice {
  const drop = events.find(isDrop)
  if (drop)
    return {
      positions: [],
      drop: {flushId: drop.flushId!, keyCount: events.reduce((sum, {keyCount = 0}) => sum + keyCount, 0)},
    }
  return {
    positions: events.flatMap(({position = ''}) => parsePosition(position) ?? []),
    flushes: events.flatMap(({flushId, bucketCount}) => (flushId && bucketCount ? {flushId, bucketCount} : [])),
  }
}

function requireFlush(history: readonly HistoryEvent[], id: number): HistoryEvent {
  const event = history.find((one) => one.id === id)
  if (!event) throw new KvError('E_NOT_FOUND', `The cluster's history has no event ${id}.`, LIST)
  if ((event.position ?? event.flushId) !== undefined) return event
  const byTime = `For the time just before it, use --db N --until ${new Date(event.time - 1).toISOString()}.`
  if (event.kind !== 'flush')
    throw new KvError('E_USAGE', `Event ${id} is not a flush: ${event.text}.`, `${LIST} ${byTime}`)
  throw new KvError(
    'E_USAGE',
    `Event ${id} happened before feature level ${isDrop(event) ? 10 : 9}, so the log does not mark its deletions.`,
    isDrop(event) ? 'Use --db N --until with a time before the drop began.' : byTime,
  )
}
