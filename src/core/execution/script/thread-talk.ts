/**
 * The messages between the engine (long-script.ts) and the thread of a long script (thread-run.ts). Each message gets
 * exactly one answer. Only Lua runs in the thread, and the engine executes its commands.
 */
import {tagPrefix} from '../../../base/database-tag.ts'
import {DATABASES_MAX} from '../../../constants.ts'
import {Request} from '../../../resp/request.ts'
import type {LoadedLibrary} from './program.ts'
import type {Message} from '../script-threads.ts'

/**
 * To the thread: starts a script. The arguments are a `Start` in JSON, the source, the keys and the other arguments.
 * START may replace any answer, and then ends the previous script.
 */
export const START = 1
/**
 * To the thread. REPLY has a command's reply, and REPLY_STRAYED that of a command with keys outside the bucket. VERDICT
 * answers CHECK with one byte, or with none for an unknown command. GO_ON is empty.
 */
export const REPLY = 2
export const REPLY_STRAYED = 3
export const VERDICT = 4
export const GO_ON = 5
/**
 * From the thread, with a request. CALL_2 and CALL_3 run it for a RESP2 or RESP3 reply. CHECK asks whether it is
 * permitted.
 */
export const CALL_2 = 6
export const CALL_3 = 7
export const CHECK = 8
/**
 * From the thread. LOG has `[level, text]` in JSON for the node's log. COUNT_ERROR has an error for INFO to count.
 * PAUSE is empty. It lets a simulated node run, and stops the keeper's killed function.
 */
export const LOG = 9
export const COUNT_ERROR = 10
export const PAUSE = 11
/**
 * From the thread, with the client's reply. The script has RETURNED or FAILED. STRAYED means that it failed on a key
 * outside its bucket, and must be undone.
 */
export const RETURNED = 12
export const FAILED = 13
export const STRAYED = 14
/** From the thread, or from the host if the thread has died. */
export const OUT_OF_MEMORY = 15
/** From the host, if the system could not start the thread. */
export const NOT_STARTED = 16
/** From the thread, if a function has tried to change its frozen library. */
export const CHANGES_LIBRARY = 17

export interface Start {
  /** The script's SHA-1, or the function's name. */
  readonly name: string
  /** For a function. `retired`: the names and ids of the libraries that the keeper can free. */
  readonly library?: (LoadedLibrary & {readonly retired: readonly (readonly [string, number])[]}) | undefined
  readonly keyCount: number
  readonly proto: 2 | 3
  readonly endsAtStray: boolean
  /** The seed of `math.random`. */
  readonly seed: number
}

/**
 * The free bytes before each argument of a script's request. They leave room for a database's prefix, and carry the
 * argument's length between threads.
 */
export const ARGUMENT_GAP = tagPrefix(DATABASES_MAX - 1).length
const LENGTH_BYTES = 4

/** Turns a request into the bytes of a message, in place. Each argument must have ARGUMENT_GAP free bytes before it. */
export function packRequest({buf, off, len, argc}: Request): Buffer {
  for (let i = 0; i < argc; i++) buf.writeUInt32LE(len[i]!, off[i]! - LENGTH_BYTES)
  return buf.subarray(0, off[argc - 1]! + len[argc - 1]!)
}

/** Describes the message's arguments in `request`, without a copy. */
export function unpackRequest({bytes, length}: Message, request = new Request()): Request {
  let argc = 0
  for (let at = ARGUMENT_GAP; at <= length; at += request.len[argc++]! + ARGUMENT_GAP) {
    request.off[argc] = at
    request.len[argc] = bytes.readUInt32LE(at - LENGTH_BYTES)
  }
  request.buf = bytes
  request.argc = argc
  request.isTagged = false
  return request
}

/**
 * The bytes of START. The keys and arguments are those of `request` from `first` on; keys lose their first `tagBytes`.
 */
export function packStart(start: Start, source: string, request: Request, first: number, tagBytes: number): Buffer {
  const {buf, off, len, argc} = request
  const texts = [JSON.stringify(start), source]
  let size = texts.reduce((sum, {length}) => sum + ARGUMENT_GAP + length, 0)
  for (let i = first; i < argc; i++) size += ARGUMENT_GAP + len[i]!
  const bytes = Buffer.allocUnsafeSlow(size)
  let at = 0
  const begin = (length: number): number => bytes.writeUInt32LE(length, at + ARGUMENT_GAP - LENGTH_BYTES)
  for (const text of texts) {
    at = begin(text.length)
    at += bytes.write(text, at, 'latin1')
  }
  for (let i = first; i < argc; i++) {
    const skipped = i < first + start.keyCount ? tagBytes : 0
    at = begin(len[i]! - skipped)
    at += buf.copy(bytes, at, off[i]! + skipped, off[i]! + len[i]!)
  }
  return bytes.subarray(0, at)
}
