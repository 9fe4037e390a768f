/** Finds given records in a log, so that a rebuild can end each of their buckets exactly before them. */
import {KvError} from '../../errors.ts'
import {RecordCursor} from '../../record/codec.ts'
import {isMark, markName} from '../../record/flush-mark.ts'
import {LOG_RECORDS} from '../../record/log-entry.ts'
import {formatPosition, reaches, type RecordPosition} from '../../record/log-position.ts'
import {GroupReader, type Group} from '../groups.ts'
import type {LoggedEntry, LogPlace} from '../types.ts'

const OTHER_TIME =
  '`kv log list` shows the times that it covers. Choose one of them with --db N --until TIME. ' +
  'If none is early enough, restore a backup.'

/** At most one record in each bucket. */
export interface CutChoice {
  readonly positions: readonly RecordPosition[]
  /** The marks of these flushes (record/flush-mark.ts). */
  readonly flushes?: readonly {readonly flushId: string; readonly bucketCount: number}[]
  /** The drop of an index, in place of the above. It has deleted at least this many documents. */
  readonly drop?: {readonly flushId: string; readonly keyCount: number}
  /** The log need not have all of their marks. */
  readonly acceptsLoss?: boolean
}

export interface Cut extends RecordPosition {
  /** The entry that has the record. */
  readonly place: LogPlace
  /** When the master made the record, in Unix ms. */
  readonly time: number
  /** For a drop: how often it has deleted each key of the bucket, by name in Latin-1. The record is its first mark. */
  readonly deleted?: Map<string, number>
}

/** By bucket, in the order of the log. */
export type Cuts = ReadonlyMap<number, Cut>

/** Errors: E_NOT_FOUND, those of the reader. */
export async function findCuts(entries: AsyncIterable<LoggedEntry>, choice: CutChoice): Promise<Cuts> {
  if (choice.drop) return findDrop(entries, choice.drop, choice.acceptsLoss === true)
  const [reader, search] = [new GroupReader(), new Search(choice)]
  for await (const entry of entries) {
    if (entry.kind !== LOG_RECORDS) continue
    const place = {segment: entry.segment, offset: entry.offset}
    reader.each(entry, (group) => search.take(group, place))
    if (search.open.size === 0 && search.marksLeft <= 0) return search.cuts
  }
  const [position] = search.open.values()
  if (position) throw lacks(position, 'it ends before that change, or began after it')
  const found = search.cuts.size
  if (found === 0) throw lacksAll('flush')
  if (choice.acceptsLoss) return search.cuts
  throw new KvError(
    'E_NOT_FOUND',
    `The log has that flush in only ${found} of its ${found + search.marksLeft} buckets. The log is behind or has a gap, or the flush did not finish.`,
    'Try again in a moment. To restore only these buckets, add --accept-loss.',
  )
}

async function findDrop(
  entries: AsyncIterable<LoggedEntry>,
  {flushId, keyCount}: NonNullable<CutChoice['drop']>,
  acceptsLoss: boolean,
): Promise<Cuts> {
  const [reader, cursor, mark] = [new GroupReader(), new RecordCursor(), markName(flushId)]
  const cuts = new Map<number, Required<Cut>>()
  let found = 0
  for await (const entry of entries) {
    if (entry.kind !== LOG_RECORDS) continue
    const place = {segment: entry.segment, offset: entry.offset}
    reader.each(entry, ({count, bucket, epoch, seq, time, buf, off, end}) => {
      for (let i = 0; i + 1 < count; i++) {
        if (!isMark(mark, buf, off[i]!, end[i]!)) continue
        const first = {bucket: bucket[i]!, epoch: epoch[i]!, seq: seq[i]!, place, time}
        const {deleted} = cuts.getOrInsertComputed(first.bucket, () => ({...first, deleted: new Map()}))
        cursor.open(buf, off[i + 1]!, end[i + 1]!)
        cursor.next()
        deleted.set(nameOf(cursor), (deleted.get(nameOf(cursor)) ?? 0) + 1)
        found++
      }
    })
  }
  if (found === 0) throw lacksAll('drop')
  if (found >= keyCount || acceptsLoss) return cuts
  throw new KvError(
    'E_NOT_FOUND',
    `The log has the deletions of only ${found} of the ${keyCount} documents. The log is behind, has a gap, or no longer keeps that time.`,
    'Try again in a moment. To bring back only these documents, add --accept-loss.',
  )
}

/** The record's key in Latin-1. */
export function nameOf({buf, keyOff, keyLen}: RecordCursor): string {
  return buf.toString('latin1', keyOff, keyOff + keyLen)
}

function lacksAll(what: string): KvError {
  const text = `The log does not have that ${what}: it was not running then, or no longer keeps that time.`
  return new KvError('E_NOT_FOUND', text, OTHER_TIME)
}

class Search {
  readonly cuts = new Map<number, Cut>()
  readonly open: Map<number, RecordPosition>
  marksLeft: number
  readonly #names: readonly Buffer[]

  constructor({positions, flushes = []}: CutChoice) {
    this.open = new Map(positions.map((position) => [position.bucket, position]))
    this.marksLeft = flushes.reduce((sum, {bucketCount}) => sum + bucketCount, 0)
    this.#names = flushes.map(({flushId}) => markName(flushId))
  }

  take(group: Group, place: LogPlace): void {
    for (let i = 0; i < group.count; i++) {
      const [bucket, epoch, seq] = [group.bucket[i]!, group.epoch[i]!, group.seq[i]!]
      const position = this.open.get(bucket)
      if (position && reaches(position, epoch, seq)) {
        if (epoch !== position.epoch || group.firstSeq[i]! > position.seq)
          throw lacks(position, 'it has missed that change, or no longer keeps it')
        this.open.delete(bucket)
        this.cuts.set(bucket, {...position, place, time: group.time})
      } else if (this.#isMark(group, i) && !this.cuts.has(bucket)) {
        this.marksLeft--
        this.cuts.set(bucket, {bucket, epoch, seq, place, time: group.time})
      }
    }
  }

  #isMark({buf, off, end}: Group, i: number): boolean {
    for (const name of this.#names) if (isMark(name, buf, off[i]!, end[i]!)) return true
    return false
  }
}

function lacks(position: RecordPosition, why: string): KvError {
  return new KvError('E_NOT_FOUND', `The log does not have the record ${formatPosition(position)}: ${why}.`, OTHER_TIME)
}
