/** Reads a node's journal into its empty engine at the start. */
import {JournalContent} from '../../core/cluster/replication/journal-content.ts'
import {damaged} from '../../datalog/log-errors.ts'
import {nodeLogFileSystem} from '../../datalog/log-fs.ts'
import {openLogReader} from '../../datalog/reader/log-reader.ts'
import {listSegments} from '../../datalog/segment/segment-files.ts'
import {KvError} from '../../errors.ts'
import {readKeyCounts} from './key-counts.ts'
import type {Effects} from '../../core/storage/changes/effects.ts'
import type {ReadingMeter} from './load-progress.ts'

/** Checks that this node wrote the journal. Call it before writing anything to the folder. Errors: E_LOG_FOREIGN. */
export async function requireOwnJournal(dir: string, nodeId: string): Promise<void> {
  if ((await listSegments(dir, nodeLogFileSystem)).length === 0) return
  const {identity} = await openLogReader(dir)
  if (identity.nodeId === nodeId) return
  throw new KvError(
    'E_LOG_FOREIGN',
    `${dir} has what node ${identity.nodeId} held, and this is node ${nodeId}`,
    'put the folder back that was there; without it move this one away, and the node gets its data from the others',
  )
}

/** Returns the complete buckets, and about how many small entries were read. Errors: those of the reader. */
export async function replayJournal(
  dir: string,
  effects: Effects,
  firstSegments: Float64Array,
  meter: ReadingMeter,
): Promise<{readonly whole: readonly number[]; readonly smallEntries: number}> {
  const content = new JournalContent(effects, firstSegments, await readKeyCounts(dir, meter.totalBytes))
  const reader = await openLogReader(dir)
  let smallEntries = 0
  for await (const run of reader.runs({from: meter.start, reusesBuffer: true, joinsRecords: true}))
    for (const {kind, body, segment, offset, joinedCount = 0} of run) {
      meter.at(segment, offset)
      smallEntries += joinedCount
      const words = content.take(kind, body, segment)
      if (words !== null) throw damaged({segment, file: dir, offset, words})
    }
  return {whole: content.end(), smallEntries}
}
