/** A killed node may have its last acknowledged changes only in its journal's bypass (writer/seal-bypass.ts). */
import {errnoCode} from '../../disk/durable-file.ts'
import {logError} from '../log-errors.ts'
import {listSegments, SegmentSource} from '../segment/segment-files.ts'
import {BLOCK_FOOT, BLOCK_HEAD} from '../segment/segment-format.ts'
import {scanSegment} from '../segment/segment-scan.ts'
import {hasBypass, readBypass, type LogEnd} from '../writer/seal-bypass.ts'
import {isAfter} from './outline.ts'
import type {LogFileSystem} from '../log-fs.ts'
import type {LoggedEntry, LogReader} from '../types.ts'

/**
 * If the bypass has entries that the segments lack, returns a reader of the log as it is now, followed by those
 * entries. Otherwise returns `reader`. Errors: E_LOG.
 */
export async function withBypass(reader: LogReader, dir: string, fs: LogFileSystem): Promise<LogReader> {
  const extra = await bypassedEntries(dir, fs).catch((error: unknown) => {
    // A running writer has moved the entries into a segment.
    if (errnoCode(error) === 'ENOENT') return []
    throw logError(dir, error)
  })
  if (extra.length === 0) return reader
  return {
    identity: reader.identity,
    segmentSizes: () => reader.segmentSizes(),
    close: () => reader.close(),
    async *entries(options) {
      for await (const entry of reader.entries(options)) {
        if (!isAfter(extra[0]!, entry)) break
        yield entry
      }
      yield* extra
    },
  }
}

/** The entries get the places right after the last block of the log. */
async function bypassedEntries(dir: string, fs: LogFileSystem): Promise<LoggedEntry[]> {
  if (!(await hasBypass(dir, fs))) return []
  const source = await SegmentSource.open((await listSegments(dir, fs)).at(-1)!, fs)
  const end = await endOf(source).finally(() => source.close())
  const {blocks = []} = (await readBypass(dir, fs, end)) ?? {}
  return blocks.map(({kind, body, time}, i) => ({kind, body, time, segment: end.number, offset: end.offset + 1 + i}))
}

async function endOf(source: SegmentSource): Promise<LogEnd & {readonly offset: number}> {
  const end = {number: source.name.number, isOpen: source.foot === null, entries: 0, time: 0, lastCrc: 0, offset: 0}
  for await (const item of scanSegment(source, 0, null))
    for (const {kind, time, crc, offset} of item.kind === 'blocks' ? item.blocks : []) {
      if (kind < BLOCK_HEAD) end.entries++
      if (kind !== BLOCK_FOOT) Object.assign(end, {time, offset, lastCrc: crc})
    }
  return end
}
