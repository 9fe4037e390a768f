/**
 * Splits a request or a transaction by bucket, and merges the replies of its pieces. Only a peek may be split by
 * master, because the buckets of one master fail over to different replicas.
 */
import {keyBucket} from '../../../base/crc16.ts'
import {arrayElements, interleaved, isErrorReply} from '../../../resp/reply-elements.ts'
import {Request} from '../../../resp/request.ts'
import {MAY_REPLICATE, mayWrite, type Command} from '../../execution/command/command.ts'
import {MANY_BUCKETS, NO_BUCKET, type QueuedCommand} from '../../execution/session/session.ts'
import {queuedBucket} from '../../execution/database/spread-buckets.ts'
import {UNKNOWN_REPLY} from '../../execution/database/unknown-outcome.ts'

export interface Piece {
  readonly bucket: number
  /** The piece's requests, which share their bytes with the client's. Only a transaction has more than one. */
  readonly requests: Request[]
  isWrite: boolean
  /** If true, the piece is sent only when all earlier pieces and requests are answered. */
  waits?: boolean
}

export interface Split {
  readonly count: number
  /** Builds one piece. For a large request, each piece is built only when it is sent. */
  readonly piece: (index: number) => Piece
  /** Set if no other request may travel with a piece. */
  readonly exclusive?: 'transaction' | 'watch'
  /** Takes one reply for each piece, and returns the client's reply as a list of buffers. */
  readonly merge: (replies: readonly Buffer[]) => readonly Buffer[]
}

/**
 * Splits WATCH or one of SPLIT_COMMANDS by bucket. If `masters` gives each bucket's master, there is one piece for
 * each master instead, addressed to the bucket of its first key.
 */
export function splitRequest(command: Command, request: Request, masters?: ArrayLike<number>): Split {
  const {argc, buf, off, len} = request
  const {fullName, keyStep} = command
  const isWrite = mayWrite(command)
  /** The arguments from this index on, such as the path of JSON.MGET, go into every piece. */
  const keysEnd = command.lastKeyOf(request) + 1
  const keyCount = (keysEnd - 1) / keyStep
  const places = new Map<number, number>()
  /** For each piece: its bucket, its first key and its last key. */
  const [buckets, firsts, lasts]: [number[], number[], number[]] = [[], [], []]
  /** For each key: its piece, and the next key of that piece or -1. */
  const [order, nexts] = [new Int32Array(keyCount), new Int32Array(keyCount).fill(-1)]
  for (let key = 0; key < keyCount; key++) {
    const bucket = keyBucket(buf, off[1 + key * keyStep]!, len[1 + key * keyStep]!)
    const group = masters ? masters[bucket]! : bucket
    let place = places.get(group)
    if (place === undefined) {
      places.set(group, (place = buckets.push(bucket) - 1))
      firsts.push(key)
    } else nexts[lasts[place]!] = key
    lasts[place] = key
    order[key] = place
  }
  const piece = (index: number): Piece => {
    const own = nameOf(request)
    const take = (from: number, end: number): void => {
      for (let i = from; i < end; i++) {
        own.off[own.argc] = off[i]!
        own.len[own.argc++] = len[i]!
      }
    }
    for (let key = firsts[index]!; key >= 0; key = nexts[key]!) take(1 + key * keyStep, 1 + (key + 1) * keyStep)
    take(keysEnd, argc)
    return {bucket: buckets[index]!, requests: [own], isWrite}
  }
  const merge = (replies: readonly Buffer[]): readonly Buffer[] => {
    const error = errorOf(replies, isWrite)
    if (error !== null || fullName.endsWith('mset') || fullName === 'watch') return [error ?? replies[0]!]
    return [fullName.endsWith('mget') ? interleaved(replies, order) : sumOf(replies)]
  }
  return {count: buckets.length, piece, merge, ...(fullName === 'watch' && {exclusive: 'watch'})}
}

/** Sends the same write, which replies OK, to each of these buckets. */
export function sameForEach(buckets: readonly number[], request: Request): Split {
  return {
    count: buckets.length,
    piece: (index) => ({bucket: buckets[index]!, requests: [request], isWrite: true}),
    merge: (replies) => [errorOf(replies, true) ?? replies[0]!],
  }
}

/**
 * Splits a transaction into one transaction for each bucket. The buckets with a command that `wakes` another client
 * come last, one after the other. Commands without keys go with the last of those buckets, or else with the first key.
 */
export function splitTransaction(queue: readonly QueuedCommand[], wakes: (command: Command) => boolean): Split {
  const parts = queue.map((queued) => {
    const bucket = queuedBucket(queued)
    const {count, piece, merge} =
      bucket === MANY_BUCKETS ? splitRequest(queued.command, queued.request) : whole(queued, bucket)
    return {own: Array.from({length: count}, (_, i) => piece(i)), merge, isWaking: wakes(queued.command)}
  })
  const keyed = parts.filter(({own}) => own[0]!.bucket !== NO_BUCKET)
  const forKeyless = (keyed.findLast(({isWaking}) => isWaking)?.own.at(-1) ?? keyed[0]!.own[0]!).bucket
  const byBucket = new Map<number, Piece>()
  const place = ({bucket: own, requests, isWrite}: Piece, isWaking: boolean): readonly [Piece, element: number] => {
    const bucket = own === NO_BUCKET ? forKeyless : own
    const piece = byBucket.get(bucket) ?? {bucket, requests: [], isWrite}
    if (isWaking) byBucket.delete(bucket)
    byBucket.set(bucket, piece)
    piece.isWrite ||= isWrite
    piece.waits ||= isWaking
    return [piece, piece.requests.push(requests[0]!) - 1]
  }
  const commands = parts.map(({own, merge, isWaking}) => ({merge, places: own.map((one) => place(one, isWaking))}))
  const pieces = [...byBucket.values()].sort((a, b) => Number(a.waits) - Number(b.waits))
  const merge = (replies: readonly Buffer[]): readonly Buffer[] => {
    if (replies.every(isErrorReply)) return [errorOf(replies, true)!]
    const elementsOf = ({requests}: Piece, reply: Buffer): Buffer[] =>
      isErrorReply(reply) ? requests.map(() => reply) : arrayElements(reply)
    const elements = new Map(pieces.map((piece, i) => [piece, elementsOf(piece, replies[i]!)]))
    const merged = commands.map((one) =>
      one.merge(one.places.map(([piece, i]) => elements.get(piece)![i] ?? UNKNOWN_REPLY)),
    )
    return [Buffer.from(`*${commands.length}\r\n`), ...merged.flat()]
  }
  return {count: pieces.length, piece: (index) => pieces[index]!, exclusive: 'transaction', merge}
}

/** A `Split` with one piece, for a request that has one bucket. */
export function whole({command, request}: QueuedCommand, bucket: number): Split {
  const isWrite = mayWrite(command) || (command.bits & MAY_REPLICATE) !== 0
  return {
    count: 1,
    piece: () => ({bucket, requests: [request], isWrite}),
    merge: (replies) => replies,
  }
}

function nameOf({buf, off, len}: Request): Request {
  const request = new Request()
  request.buf = buf
  request.argc = 1
  request.off[0] = off[0]!
  request.len[0] = len[0]!
  return request
}

/**
 * The error for the whole request, or null if no piece has failed. A write that failed only in part gets `outcome
 * unknown`, because an ordinary error would imply that nothing has changed.
 */
function errorOf(replies: readonly Buffer[], isWrite: boolean): Buffer | null {
  const errors = replies.filter(isErrorReply)
  const error = errors.find((one) => one.equals(UNKNOWN_REPLY)) ?? errors[0] ?? null
  if (error === null || !isWrite || errors.length === replies.length || error.equals(UNKNOWN_REPLY)) return error
  const cause = error.toString('latin1', 1, error.length - 2)
  return Buffer.from(`-ERR outcome unknown: only some of the keys were changed (${cause})\r\n`, 'latin1')
}

function sumOf(replies: readonly Buffer[]): Buffer {
  return Buffer.from(`:${replies.reduce((sum, reply) => sum + Number(reply.toString('latin1', 1)), 0)}\r\n`)
}
