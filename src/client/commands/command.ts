/** A command as the client sends it: its bucket, whether it only reads, and how to convert its reply. */
import {ClientError} from '../errors.ts'
import {bucketOf, type Key} from '../routing/key-bucket.ts'
import {keyPlaces, keysAt} from './key-positions.ts'
import {plainReply, type KvReply, toList, toText} from '../protocol/plain-reply.ts'
import {streamPlaces} from './stream-request.ts'
import type {Connection} from '../connection/connection.ts'
import type {Reply} from '../protocol/reply.ts'
import type {Argument} from '../../resp/request-encoder.ts'

export interface Command<T> {
  readonly args: readonly Argument[]
  /**
   * Requests that are sent right before this one, as MULTI is before EXEC. If this one fails, the first error among
   * their replies is reported instead.
   */
  readonly ahead?: readonly (readonly Argument[])[]
  /** The bucket of the command's keys, ANY_BUCKET if any node will do, or MANY_BUCKETS. */
  readonly bucket: number
  /** True if the command changes nothing, so it is safe to send again. */
  readonly isRead: boolean
  /** True if the command has an effect outside its bucket, so a batch cannot make it run exactly once. */
  readonly leavesNoReceipt?: boolean
  /** True: bulk strings of the reply are decoded as text. False: they stay buffers. */
  readonly isText: boolean
  /**
   * Converts the reply to the caller's result. Errors: ClientError with outcome done, if the reply has an unexpected
   * shape.
   */
  readonly convert: (reply: Reply, connection: Connection) => T
  /** Set for a blocking command: see blocking-call.ts. */
  readonly wait?: Wait<T>
}

/** Describes how a blocking command waits for data. The reply is null if the wait times out. */
export interface Wait<T> {
  /** The time to wait, counted from the call. Infinity: forever. */
  readonly ms: number
  /** The index of the timeout argument, which is in seconds unless `isInMs`. */
  readonly timeAt: number
  readonly isInMs?: boolean
  /** Arguments that must mean the same in every try, each with the read that gives its value: see stream-request.ts. */
  readonly pins?: readonly {readonly at: number; readonly read: Command<string>}[]
  /** The non-blocking form of the command. The client tries it first, because it needs no dedicated connection. */
  readonly now?: Command<T>
}

export const ANY_BUCKET = -1
/** The keys are in different buckets. Only a standalone server accepts them in one command. */
export const MANY_BUCKETS = -2

const OWN_CONNECTION = 'a connection of its own'
/** Commands that would change the state of a connection that all calls share, each with the alternative to suggest. */
const REFUSED: ReadonlyMap<string, string> = new Map(
  Object.entries({
    'multi exec discard watch unwatch': 'client.transaction()',
    'subscribe unsubscribe psubscribe punsubscribe ssubscribe sunsubscribe': 'client.subscribe()',
    'quit goodbye': 'client.close()',
    'auth hello': 'the options of connect()',
    'asking kvbatch monitor readonly readwrite reset': OWN_CONNECTION,
    select: 'the option db of connect()',
  }).flatMap(([names, instead]) => names.split(' ').map((name) => [name, instead] as const)),
)

/**
 * Builds a command from a caller's raw arguments. Errors: E_USAGE, before anything is sent, if the list is empty or the
 * command would change a shared connection.
 */
export function typedCommand(args: readonly Argument[], isText: boolean): Command<KvReply> {
  const isList: boolean = Array.isArray(args)
  if (!isList) throw notAList(args)
  const [first] = args
  if (first === undefined) throw usage('There is no command.', 'Give its name and its arguments: ["GET", "key"].')
  const name = textOf(first).toLowerCase()
  const isReplyMode = name === 'client' && textOf(args[1] ?? '').toLowerCase() === 'reply'
  const instead = isReplyMode ? OWN_CONNECTION : REFUSED.get(name)
  if (instead !== undefined) {
    throw usage(`${name.toUpperCase()} would change a connection that all calls share.`, `Use ${instead}.`)
  }
  const places = keyPlaces(name)
  const bucket = commonBucket(keysIn(args, places))
  const command: Command<KvReply> = {args: [...args], bucket, isRead: places.isRead, isText, convert: plainReply}
  if (leavesNoReceipt(name, args)) return {...command, leavesNoReceipt: true}
  const wait = places.hasStreams
    ? streamWait(args, places.isRead)
    : places.secondsAt === 0
      ? undefined
      : typedWait(args, places.secondsAt)
  return wait ? {...command, wait} : command
}

/** Returns the keys among a command's arguments. */
export function keysIn(args: readonly Argument[], places = keyPlaces(nameOf({args}).toLowerCase())): Key[] {
  return keysAt(places, args.length, (place) => textOf(args[place]!)).map((place) => keyOf(args[place]!))
}

function leavesNoReceipt(name: string, args: readonly Argument[]): boolean {
  if (name === 'copy') return args.slice(3).some((arg) => textOf(arg).toLowerCase() === 'db')
  return name === 'spublish' || name === 'move' || name === 'migrate' || name === 'swapdb'
}

/**
 * Matches the errors of a script that did not start or was rolled back. An error that the script raises ends with its
 * line number.
 */
const BEFORE_SCRIPT =
  /^(MOVED|ASK|CLUSTERDOWN|TRYAGAIN|LOADING|NOAUTH|NOREPLICAS|MISCONF|OOM|NOSCRIPT|BUSY Redis|ERR (Error compiling|Function not|Script killed))(?!.*, on @)/

/** True if the command is a script that may have written before this error. Such writes are not rolled back. */
export function mayHaveWritten(command: Pick<Command<unknown>, 'args'>, error: string): boolean {
  return isScript(command) && !BEFORE_SCRIPT.test(error)
}

/** True for a script that may write. */
export function isScript(command: Pick<Command<unknown>, 'args'>): boolean {
  return /^(eval|evalsha|fcall)$/i.test(nameOf(command))
}

/** Like `typedCommand` for a blocking command; undefined for any other. Errors: as `typedCommand`. */
export function waitingCommand(args: readonly Argument[]): Command<KvReply> | undefined {
  const {secondsAt, hasStreams} = keyPlaces(textOf(args[0] ?? '').toLowerCase())
  if (secondsAt === 0 && !hasStreams) return undefined
  const command = typedCommand(args, false)
  return command.wait && command
}

/**
 * Parses the timeout argument. Undefined if it is invalid: the command is then sent as it is, and the node rejects it.
 */
function typedWait(args: readonly Argument[], place: number): Wait<KvReply> | undefined {
  const secondsAt = place < 0 ? args.length + place : place
  const text = textOf(args[secondsAt] ?? '')
  const ms = text === '' ? Number.NaN : Number(text) * 1_000
  return ms >= 0 && ms < Infinity ? {ms: ms === 0 ? Infinity : ms, timeAt: secondsAt} : undefined
}

/** Like `typedWait`, for XREAD (`isRead`) and XREADGROUP. */
function streamWait(args: readonly Argument[], isRead: boolean): Wait<KvReply> | undefined {
  const at = (place: number): string => textOf(args[place]!)
  const {keys, blockAt} = streamPlaces(args.length, at)
  if (blockAt === 0 || !/^(0|[1-9]\d*)$/.test(at(blockAt))) return undefined
  const pins = keys
    .filter((place) => isRead && at(place + keys.length) === '$')
    .map((place) => ({at: place + keys.length, read: streamLastId(keyOf(args[place]!))}))
  return {ms: Number(at(blockAt)) || Infinity, timeAt: blockAt, isInMs: true, pins}
}

/** Returns the arguments of a blocking command, with its pins replaced by their values. Errors: those of `run`. */
export async function pinnedArgs(
  {args, wait}: Command<unknown>,
  run: (read: Command<string>) => Promise<string>,
): Promise<Argument[]> {
  const pinned = [...args]
  await Promise.all((wait?.pins ?? []).map(async ({at, read}) => (pinned[at] = await run(read))))
  return pinned
}

function notAList(args: unknown): ClientError {
  const words = typeof args === 'string' ? args.trim().split(/\s+/) : ['GET', 'key']
  const text = `A command is a list of its name and its arguments, not ${typeof args === 'string' ? 'one text' : typeof args}.`
  return usage(text, `Write ${JSON.stringify(words)}.`)
}

/** The bucket of all these keys; ANY_BUCKET if there are none, MANY_BUCKETS if they have no common one. */
export function commonBucket(keys: readonly Key[]): number {
  if (keys.length === 0) return ANY_BUCKET
  let bucket = bucketOf(keys[0]!)
  for (let i = 1; i < keys.length; i++) if (bucketOf(keys[i]!) !== bucket) bucket = MANY_BUCKETS
  return bucket
}

export function crossSlot(name: string): ClientError {
  return usage(
    `CROSSSLOT The keys of ${name} are in different buckets.`,
    'Give them a common hash tag, as in {user:1}:name and {user:1}:mail, or use one call for each.',
  )
}

/** Name of a command, for messages. */
export function nameOf({args}: Pick<Command<unknown>, 'args'>): string {
  return textOf(args[0]!)
}

function textOf(arg: Argument): string {
  return arg instanceof Uint8Array ? Buffer.from(arg).toString() : String(arg)
}

function keyOf(arg: Argument): Key {
  return typeof arg === 'object' ? arg : String(arg)
}

export function usage(message: string, hint: string): ClientError {
  return new ClientError('E_USAGE', 'none', message, hint)
}

/** Reads the id of the newest entry, or `0-0` if there is none. Every entry that is added later has a higher id. */
export function streamLastId(key: Key): Command<string> {
  const convert = (reply: Reply): string => toText(toList(toList(reply)[0] ?? [])[0] ?? null) ?? '0-0'
  return {args: ['XREVRANGE', key, '+', '-', 'COUNT', 1], bucket: bucketOf(key), isRead: true, isText: true, convert}
}
