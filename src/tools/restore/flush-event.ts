/** Finds the flush that `kv restore --before-event` names in the cluster's history. */
import {parsePosition, type RecordPosition} from '../../record/log-position.ts'
import {KvError} from '../../errors.ts'
import {HistoryReader} from '../cluster/history.ts'
import type {ClusterLink} from '../cluster/cluster-link.ts'

const LIST = '`kv events --kind flush` lists the flushes with their ids.'

/** `wanted`: the database that the flush must be of, if one was named. Errors: E_NOT_FOUND, E_USAGE, those of the link. */
export async function flushEvent(
  link: ClusterLink,
  id: number,
  wanted: number | undefined,
): Promise<{readonly database: number; readonly before: RecordPosition; readonly clusterId: string}> {
  const {clusterId} = await link.state()
  const event = (await new HistoryReader(link).next()).find((one) => one.id === id)
  if (!event) throw new KvError('E_NOT_FOUND', `The cluster's history has no event ${id}.`, LIST)
  const {database, position = '', text, time} = event
  const before = parsePosition(position)
  if (database === undefined || before === null) {
    const hint = `${LIST} For the time of this event, use --until ${new Date(time - 1).toISOString()}.`
    throw new KvError('E_USAGE', `Event ${id} is not the flush of a database: ${text}.`, hint)
  }
  if (wanted !== undefined && wanted !== database)
    throw new KvError('E_USAGE', `Event ${id} is a flush of database ${database}, not of ${wanted}.`, LIST)
  return {database, before, clusterId}
}
