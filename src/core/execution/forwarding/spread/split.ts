/**
 * Splits a request or a transaction by bucket, and merges the replies of its pieces. Only a first try may be split by master, because the buckets of
 * one master fail over to different replicas.
 */
import {keyBucket} from '../../../../base/crc16.ts'
import {arrayElements, isErrorReply} from '../../../../resp/reply-elements.ts'
import {Request} from '../../../../resp/request.ts'
import {MAY_REPLICATE, mayWrite, type Command} from '../../command/command.ts'
import {MANY_BUCKETS, NO_BUCKET, type QueuedCommand} from '../../session.ts'
import {queuedBucket} from '../../spread/buckets.ts'
import {UNKNOWN_REPLY} from '../unknown-outcome.ts'

export interface Piece {
  readonly bucket: number
  /** They share their bytes with the client's requests. Unless it is a transaction there is one. */
  readonly requests: Request[]
  isWrite: boolean
}

export interface Split {
  readonly pieces: readonly Piece[]
  readonly isTransaction: boolean
  /** Takes a reply for each piece, and gives the client's reply in parts. */
  readonly merge: (replies: readonly Buffer[]) => readonly Buffer[]
}

/** For one of SPLIT_COMMANDS. With `masters`, by bucket, each master gets one piece, which names the bucket of its first key. */
export function splitRequest(command: Command, request: Request, masters?: ArrayLike<number>): Split {
  const {argc, buf, off, len} = request
  const {fullName, keyStep} = command
  const isWrite = mayWrite(command)
  const pieces: Piece[] = []
  const places = new Map<number, number>()
  /** By key: its piece. */
  const order: number[] = []
  for (let i = 1; i < argc; i += keyStep) {
    const bucket = keyBucket(buf, off[i]!, len[i]!)
    const group = masters ? masters[bucket]! : bucket
    let place = places.get(group)
    if (place === undefined)
      places.set(group, (place = pieces.push({bucket, requests: [nameOf(request)], isWrite}) - 1))
    const own = pieces[place]!.requests[0]!
    for (let j = i; j < i + keyStep; j++) {
      own.off[own.argc] = off[j]!
      own.len[own.argc++] = len[j]!
    }
    order.push(place)
  }
  const merge = (replies: readonly Buffer[]): readonly Buffer[] => {
    const error = errorOf(replies, isWrite)
    if (error !== null || fullName === 'mset') return [error ?? replies[0]!]
    return fullName === 'mget' ? valuesInOrder(replies, order) : [sumOf(replies)]
  }
  return {pieces, isTransaction: false, merge}
}

/** The same write for each of these buckets. It answers OK. */
export function sameForEach(buckets: readonly number[], request: Request): Split {
  const pieces = buckets.map((bucket) => ({bucket, requests: [request], isWrite: true}))
  return {pieces, isTransaction: false, merge: (replies) => [errorOf(replies, true) ?? replies[0]!]}
}

/** Each bucket gets its commands as a transaction of its own. Commands without keys go with the first key. */
export function splitTransaction(queue: readonly QueuedCommand[]): Split {
  const buckets = queue.map(queuedBucket)
  const splits = queue.map((queued, i) =>
    buckets[i] === MANY_BUCKETS ? splitRequest(queued.command, queued.request) : whole(queued, buckets[i]!),
  )
  const first = splits.find(({pieces}) => pieces[0]!.bucket !== NO_BUCKET)!.pieces[0]!.bucket
  const pieces: Piece[] = []
  const places = new Map<number, number>()
  const place = ({bucket: own, requests, isWrite}: Piece): readonly [piece: number, element: number] => {
    const bucket = own === NO_BUCKET ? first : own
    if (!places.has(bucket)) places.set(bucket, pieces.push({bucket, requests: [], isWrite}) - 1)
    const piece = pieces[places.get(bucket)!]!
    piece.isWrite ||= isWrite
    return [places.get(bucket)!, piece.requests.push(requests[0]!) - 1]
  }
  const commands = splits.map(({pieces: own, merge}) => ({merge, places: own.map(place)}))
  const merge = (replies: readonly Buffer[]): readonly Buffer[] => {
    if (replies.every(isErrorReply)) return [errorOf(replies, true)!]
    const elements = replies.map((reply) => (isErrorReply(reply) ? null : arrayElements(reply)))
    const merged = commands.map((one) =>
      one.merge(one.places.map(([piece, i]) => elements[piece]?.[i] ?? replies[piece]!)),
    )
    return [Buffer.from(`*${commands.length}\r\n`), ...merged.flat()]
  }
  return {pieces, isTransaction: true, merge}
}

function whole({command, request}: QueuedCommand, bucket: number): Split {
  const isWrite = mayWrite(command) || (command.bits & MAY_REPLICATE) !== 0
  return {pieces: [{bucket, requests: [request], isWrite}], isTransaction: false, merge: (replies) => replies}
}

function nameOf({buf, off, len}: Request): Request {
  const request = new Request()
  request.buf = buf
  request.argc = 1
  request.off[0] = off[0]!
  request.len[0] = len[0]!
  return request
}

/** Null: no piece has failed. An ordinary error would tell the client of a partly refused write that nothing has changed. */
function errorOf(replies: readonly Buffer[], isWrite: boolean): Buffer | null {
  const errors = replies.filter(isErrorReply)
  const error = errors.find((one) => one.equals(UNKNOWN_REPLY)) ?? errors[0] ?? null
  if (error === null || !isWrite || errors.length === replies.length || error.equals(UNKNOWN_REPLY)) return error
  const cause = error.toString('latin1', 1, error.length - 2)
  return Buffer.from(`-ERR outcome unknown: only some of the keys were changed (${cause})\r\n`, 'latin1')
}

function valuesInOrder(replies: readonly Buffer[], order: readonly number[]): Buffer[] {
  const values = replies.map((reply) => arrayElements(reply).reverse())
  const merged: Buffer[] = [Buffer.from(`*${order.length}\r\n`)]
  for (const piece of order) merged.push(values[piece]!.pop()!)
  return merged
}

function sumOf(replies: readonly Buffer[]): Buffer {
  return Buffer.from(`:${replies.reduce((sum, reply) => sum + Number(reply.toString('latin1', 1)), 0)}\r\n`)
}
