/**
 * A *plan* describes a request over several buckets as rounds of *calls*: ordinary commands on one bucket each. It is
 * a generator, which yields a round and gets its replies. The buckets stay held until it returns, so it can decide by
 * what it has read. It may be dropped at any yield, and is then made again for the next try.
 */
import {keyBucket} from '../../../base/crc16.ts'
import {requestOfList, type Request} from '../../../resp/request.ts'
import type {Context} from '../../execution/context.ts'
import type {QueuedCommand} from '../../execution/session/session.ts'
import type {ForwardingEngine} from '../host.ts'

export interface Call {
  readonly bucket: number
  readonly request: Request
  /** The call's keyspace notifications are dropped. */
  readonly isQuiet?: boolean
}

export interface Round {
  readonly calls: readonly Call[]
  /** No round follows, so the masters may vote with their replies. */
  readonly isLast?: boolean
  /** Buckets to hold, besides those of the calls. */
  readonly holds?: Iterable<number>
  /** The round has no calls, and holds every bucket. Its replies are one bucket of each master. */
  readonly takesAll?: boolean
  /** Flags of HOLD, besides those of the client's own request. */
  readonly flags?: number
}

/** The calls of a command that needs only one round, and how their replies become its own. */
export interface Step {
  readonly calls: readonly Call[]
  readonly merge: (replies: readonly Buffer[]) => Buffer
}

/** The plan goes on when `resume` is called. */
export interface Rest {
  wait(resume: () => void): void
}

export type Plan<Result = Buffer> = Generator<Round | Rest, Result, Buffer[]>

/** What a plan knows of its transaction. */
export interface Planner {
  readonly engine: ForwardingEngine
  /** The client's own context on this node, in which its scripts run. */
  readonly context: Context
  /** Commands without keys run on the master of this bucket. */
  readonly home: number
  /** The protocol of the replies. */
  readonly proto: 2 | 3
  /** True if the command is all that the transaction does, so that a Refusal can serve as its error. */
  readonly isAlone: boolean
  /** Kept for later tries: splitting a large command can take longer than a lease, and so fail the try. */
  readonly largeSteps: WeakMap<QueuedCommand, Step | null>
  /** Work to do if the transaction commits. */
  readonly afterCommit: (() => void)[]
  /** A new name in this bucket, for a key that ends with the transaction. */
  temporary(bucket: number): Buffer
  /** Replaces the blocking request for its later tries. */
  rephrase?(request: Request): void
}

export const ZERO = Buffer.from(':0\r\n')
export const ONE = Buffer.from(':1\r\n')
export const OK_REPLY = Buffer.from('+OK\r\n')

export function errorReply(text: string): Buffer {
  return Buffer.from(`-${text}\r\n`)
}

/** A command whose first argument is its key. */
export function onKey(name: string, key: Buffer, ...rest: readonly (string | Buffer)[]): Call {
  return callOf(bucketOfKey(key), [name, key, ...rest])
}

export function callOf(bucket: number, words: readonly (string | Buffer)[]): Call {
  return {bucket, request: requestOfList(words)}
}

export function bucketOfKey(key: Buffer): number {
  return keyBucket(key, 0, key.length)
}

/** Views of the request's arguments. */
export function wordsOf({argc, buf, off, len}: Request): Buffer[] {
  return Array.from({length: argc}, (_, i) => buf.subarray(off[i], off[i]! + len[i]!))
}

/** The indexes of the arguments that are keys. */
export function keyPlacesOf({command, request}: QueuedCommand): number[] {
  const places: number[] = []
  const last = command.lastKeyOf(request)
  for (let i = command.firstKeyOf(request); i > 0 && i <= last; i = command.nextKey(i, last)) places.push(i)
  return places
}

/** The command with one missing key in place of all its keys. Its error, if any, is one of the other arguments. */
export function withoutKeys(p: Planner, queued: QueuedCommand, bucket: number): Call {
  const [words, missing] = [wordsOf(queued.request), p.temporary(bucket)]
  for (const i of keyPlacesOf(queued)) words[i] = missing
  return {...callOf(bucket, words), isQuiet: true}
}

export function isWord(argument: Buffer, word: string): boolean {
  return argument.length === word.length && argument.toString('latin1').toUpperCase() === word
}

export function isNull(reply: Buffer): boolean {
  return reply.length <= 5 && /^(_|[$*]-1)\r\n$/.test(reply.toString('latin1'))
}

/** The content of a bulk string, or null for any other reply. */
export function bulkOf(reply: Buffer): Buffer | null {
  return reply[0] !== '$'.charCodeAt(0) || isNull(reply) ? null : reply.subarray(reply.indexOf('\n') + 1, -2)
}

export function integerOf(reply: Buffer): number {
  return Number(reply.toString('latin1', 1))
}

/** Returns one bucket of each master. */
export function* holdAll(): Plan<number[]> {
  return (yield {calls: [], takesAll: true}).map(integerOf)
}

/** Runs a plan as a part of another. `change` adapts each of its rounds. */
export function* within<Result>(plan: Plan<Result>, change: (round: Round) => Round): Plan<Result> {
  try {
    let step = plan.next()
    while (!step.done) step = plan.next(yield 'calls' in step.value ? change(step.value) : step.value)
    return step.value
  } finally {
    plan.return(undefined as never)
  }
}

export function arrayOf(elements: readonly Buffer[]): Buffer {
  return Buffer.concat([Buffer.from(`*${elements.length}\r\n`), ...elements])
}
