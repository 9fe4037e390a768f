/**
 * The format of Raft's files, and the state that they add up to. This file does no I/O.
 *
 *   log        frame, frame, ...   one for each group of writes. The first may be a base: all state that is not in the
 *                                  snapshot
 *   snapshot   frame               the last write that carried a snapshot, without its entries
 *   facts      frame               the cluster's id and addresses. It has format 2 once the cluster is above feature
 *                                  level 1, so that a kv that does not know levels refuses the folder and cannot damage
 *                                  the other files
 *   frame      1E "kr" version | u32 LE length | u32 LE CRC32(bytes 0..7) | u32 LE CRC32(bytes 0..7, payload) |
 *              payload: JSON
 *
 * Groups are numbered. After a snapshot is in place, the log is rewritten and begins with a base that names the
 * snapshot's number. A crash between the two steps is detected: the snapshot then has a higher number than anything in
 * the log, and is applied last.
 *
 * A crash can leave an incomplete frame at the end of the log, or one with unwritten sectors of zeros. That frame was
 * never synced or acknowledged, so it is cut off. All other damage is refused, because continuing without synced data
 * could mean voting twice in one term. There is one frame per sync, so any frame that is followed by another was
 * synced.
 */
import {crc32} from 'node:zlib'
import {assert} from '../../base/assert.ts'
import type {RaftEntry, RaftSnapshot, RaftWrite} from '../../core/cluster/consensus/types.ts'

/**
 * JSON never contains the byte 1E, so these bytes occur only at the start of a frame. No single bit flip turns 1E into
 * a zero, which would look like an unwritten sector. The last byte is the format's version.
 */
const MAGIC = Buffer.from([0x1e, 0x6b, 0x72, 0x01])
const FORMAT_MAX = 2
const CHECKED_BYTES = 8
const HEAD_BYTES = 16
/** The unit that a disk writes atomically. */
const SECTOR_BYTES = 512

export type LogWrite = Pick<RaftWrite, 'term' | 'vote' | 'truncateFrom' | 'entries'>

/** Writes that were synced together. */
export interface Group {
  readonly seq: number
  /**
   * Set if the group is a base: the number of the snapshot that it follows (0 if none), and that snapshot's Raft index.
   */
  readonly base: {readonly snapshotSeq: number; readonly floor: number} | null
  readonly writes: readonly LogWrite[]
}

/** The content of the snapshot file. `seq` comes from the same counter as the groups' numbers. */
export type StoredSnapshot = Pick<RaftWrite, 'term' | 'vote' | 'truncateFrom'> & {
  readonly seq: number
  readonly snapshot: RaftSnapshot
}

/** Describes the damage in a file, and its byte offset. */
export interface Damage {
  readonly offset: number
  readonly words: string
  /** True if the file is intact, but has a newer format than this version of kv can read. */
  readonly isNewer?: boolean
}

/** The Raft state that results from all writes so far. */
export class DurableState {
  term = 0
  vote: string | null = null
  /** The Raft index of the snapshot, or 0 if there is none. `entries` start after it. */
  floor = 0
  entries: RaftEntry[] = []

  /** The index of the last stored entry, or of the snapshot if there are no entries. */
  get last(): number {
    return this.entries.at(-1)?.index ?? this.floor
  }

  apply(write: LogWrite, snapshotIndex: number | null): void {
    this.term = write.term
    this.vote = write.vote
    const {truncateFrom} = write
    if (truncateFrom !== null) this.entries = this.entries.filter(({index}) => index < truncateFrom)
    if (snapshotIndex !== null) {
      assert(snapshotIndex >= this.floor, 'snapshots only go forward')
      this.floor = snapshotIndex
      this.entries = this.entries.filter(({index}) => index > snapshotIndex)
    }
    for (const entry of write.entries) {
      assert(entry.index === this.last + 1, 'entries follow each other')
      this.entries.push(entry)
    }
  }
}

/** Encodes `value` as JSON in one frame. */
export function encodeFrame(value: unknown, format = 1): Buffer {
  const payload = Buffer.from(JSON.stringify(value))
  const head = Buffer.alloc(HEAD_BYTES)
  MAGIC.copy(head)
  head[3] = format
  head.writeUInt32LE(payload.length, 4)
  const headCrc = crc32(head.subarray(0, CHECKED_BYTES))
  head.writeUInt32LE(headCrc, CHECKED_BYTES)
  head.writeUInt32LE(crc32(payload, headCrc), CHECKED_BYTES + 4)
  return Buffer.concat([head, payload])
}

export function encodeGroup(group: Group): Buffer {
  return encodeFrame(group)
}

type FrameVerdict =
  | {readonly kind: 'good'; readonly value: unknown; readonly end: number}
  /** The frame is incomplete. A crash during a write leaves such a frame at the end of the file. */
  | {readonly kind: 'cut'}
  | {readonly kind: 'bad'; readonly words: string; readonly isNewer?: boolean}

function readFrame(bytes: Buffer, off: number): FrameVerdict {
  if (bytes.length - off < HEAD_BYTES) return {kind: 'cut'}
  const headCrc = crc32(bytes.subarray(off, off + CHECKED_BYTES))
  const isHeadGood = headCrc === bytes.readUInt32LE(off + CHECKED_BYTES)
  if (!isHeadGood || !bytes.subarray(off, off + 3).equals(MAGIC.subarray(0, 3))) {
    return {kind: 'bad', words: 'no frame of ours begins there'}
  }
  const version = bytes[off + 3]!
  if (version === 0 || version > FORMAT_MAX) {
    const words = `it is of format ${version}, this kv reads format ${FORMAT_MAX}`
    return {kind: 'bad', words, isNewer: version > FORMAT_MAX}
  }
  const from = off + HEAD_BYTES
  const end = from + bytes.readUInt32LE(off + 4)
  if (end > bytes.length) return {kind: 'cut'}
  const payload = bytes.subarray(from, end)
  if (crc32(payload, headCrc) !== bytes.readUInt32LE(off + CHECKED_BYTES + 4)) {
    return {kind: 'bad', words: `the ${payload.length} bytes of a frame do not match its CRC`}
  }
  try {
    return {kind: 'good', value: JSON.parse(payload.toString()), end}
  } catch {
    return {kind: 'bad', words: 'a frame is complete but holds no JSON'}
  }
}

/** True if the bytes from `off` on are all zeros in some sector: the file grew, but a crash came before the data. */
function hasUnwrittenSector(bytes: Buffer, off: number): boolean {
  for (let from = off; from < bytes.length;) {
    const end = Math.min(bytes.length, from - (from % SECTOR_BYTES) + SECTOR_BYTES)
    if (bytes.subarray(from, end).every((byte) => byte === 0)) return true
    from = end
  }
  return false
}

function damageAt(offset: number, {words, isNewer}: Extract<FrameVerdict, {kind: 'bad'}>): Damage {
  return isNewer ? {offset, words, isNewer} : {offset, words}
}

/** Reads a file that must consist of exactly one frame. */
export function readOnlyFrame(bytes: Buffer): {readonly value: unknown} | Damage {
  const verdict = readFrame(bytes, 0)
  if (verdict.kind === 'good' && verdict.end === bytes.length) return verdict
  if (verdict.kind === 'good') return {offset: verdict.end, words: 'something follows its end'}
  return verdict.kind === 'cut' ? {offset: 0, words: 'it is cut'} : damageAt(0, verdict)
}

export interface LogContent {
  readonly groups: readonly {readonly offset: number; readonly group: Group}[]
  /** The length of the valid part of the file. Any bytes after it were never synced. */
  readonly end: number
}

export function readLog(bytes: Buffer): LogContent | Damage {
  const groups: {offset: number; group: Group}[] = []
  let offset = 0
  while (offset < bytes.length) {
    const verdict = readFrame(bytes, offset)
    if (verdict.kind !== 'good') {
      const isLast = bytes.indexOf(MAGIC, offset + 1) < 0
      if (isLast && (verdict.kind === 'cut' || hasUnwrittenSector(bytes, offset))) break
      return verdict.kind === 'cut' ? {offset, words: 'a frame overlaps the next one'} : damageAt(offset, verdict)
    }
    groups.push({offset, group: verdict.value as Group})
    offset = verdict.end
  }
  return {groups, end: offset}
}

export interface Replayed {
  readonly state: DurableState
  /** The number of the last group or snapshot, or 0 if nothing was ever written. */
  readonly seq: number
  /** True if a crash came after the snapshot was replaced and before the log was. The log must then be rewritten. */
  readonly isBehindSnapshot: boolean
}

/** Computes the state from the log and the snapshot. The offset of any damage refers to the log file. */
export function replay({groups}: LogContent, stored: StoredSnapshot | null): Replayed | Damage {
  const state = new DurableState()
  const base = groups[0]?.group.base ?? null
  const isBehindSnapshot = stored !== null && stored.seq !== (base?.snapshotSeq ?? 0)
  if (base && base.snapshotSeq > 0 && stored === null) return {offset: 0, words: 'its snapshot is missing'}
  if (stored && !isBehindSnapshot) applySnapshot(state, stored)
  else if (base) state.floor = base.floor
  let seq = 0
  for (const {offset, group} of groups) {
    const words = applyGroup(state, group, seq)
    if (words !== null) return {offset, words}
    seq = group.seq
  }
  if (!isBehindSnapshot) return {state, seq, isBehindSnapshot}
  if (stored.seq <= seq) return {offset: 0, words: 'it is newer than its snapshot'}
  applySnapshot(state, stored)
  return {state, seq: stored.seq, isBehindSnapshot}
}

function applySnapshot(state: DurableState, {term, vote, truncateFrom, snapshot}: StoredSnapshot): void {
  state.apply({term, vote, truncateFrom, entries: []}, snapshot.index)
}

/**
 * Applies a group. Returns an error text if it is inconsistent with the state, which a valid CRC does not rule out.
 * Otherwise returns null.
 */
function applyGroup(state: DurableState, group: Group, previousSeq: number): string | null {
  try {
    assert(group.seq > previousSeq, 'groups are in order')
    assert(group.base === null || previousSeq === 0, 'a base comes first')
    assert(group.base === null || group.base.floor === state.floor, 'a base stands on its snapshot')
    for (const write of group.writes) state.apply(write, null)
    return null
  } catch (error) {
    return `a frame makes no sense: ${error instanceof Error ? error.message : String(error)}`
  }
}
