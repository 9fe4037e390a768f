/** Finds the entry of a log that has a given record, so that a rebuild can end exactly before that record. */
import {formatPosition, reaches, type RecordPosition} from '../../record/log-position.ts'
import {KvError} from '../../errors.ts'
import {LOG_RECORDS} from '../../record/log-entry.ts'
import {GroupReader, type Group} from '../groups.ts'
import type {LoggedEntry, LogPlace} from '../types.ts'

/** The index of the group's first record that is the named one or a later one of its bucket; -1 if there is none. */
export function indexReaching(group: Group, position: RecordPosition): number {
  for (let i = 0; i < group.count; i++)
    if (group.bucket[i] === position.bucket && reaches(position, group.epoch[i]!, group.seq[i]!)) return i
  return -1
}

/** Errors: E_NOT_FOUND, those of the reader. */
export async function findRecord(entries: AsyncIterable<LoggedEntry>, position: RecordPosition): Promise<LogPlace> {
  const reader = new GroupReader()
  const found: boolean[] = []
  for await (const entry of entries) {
    if (entry.kind !== LOG_RECORDS) continue
    reader.each(entry, (group) => {
      const i = indexReaching(group, position)
      if (i >= 0) found.push(group.epoch[i] === position.epoch && group.firstSeq[i]! <= position.seq)
    })
    if (found[0]) return {segment: entry.segment, offset: entry.offset}
    if (found.length > 0) break
  }
  const why = found.length > 0 ? 'it has missed that change, or no longer keeps it' : 'it ends before that change'
  throw new KvError(
    'E_NOT_FOUND',
    `The log does not have the record ${formatPosition(position)}: ${why}.`,
    '`kv log list` shows the times that it covers. Choose one of them with --until.',
  )
}
