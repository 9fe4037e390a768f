/**
 * Commands that compute with whole values, such as SINTER and BITOP. The keys that they read are copied to temporary
 * keys in one bucket, where the ordinary handler runs. That is the bucket of the key that they write, if there is one.
 */
import {KEY_BYTES_MAX} from '../../../constants.ts'
import {isErrorReply} from '../../../resp/reply-elements.ts'
import {ERR_NO_SUCH_KEY, ERR_TOO_LONG} from '../../execution/context.ts'
import {Refusal} from '../../execution/script/shebang.ts'
import {IGNORES_ROOM, MAY_LACK_ROOM, NEEDS_ROOM} from '../branch-protocol.ts'
import {
  OK_REPLY,
  ONE,
  ZERO,
  bucketOfKey,
  bulkOf,
  callOf,
  errorReply,
  integerOf,
  isNull,
  keyPlacesOf,
  onKey,
  wordsOf,
  type Call,
  type Plan,
  type Planner,
} from './plan.ts'
import type {QueuedCommand} from '../../execution/session/session.ts'

/** A Redis reply for a key without an expiry, or for a missing one, is below this. */
const FIRST_TIME = 0
const NO_EVICT = 'NO-EVICT'

export function onCopies(p: Planner, queued: QueuedCommand): Plan {
  const {command, request} = queued
  const places = keyPlacesOf(queued)
  const writesLast = command.fullName === 'copy' || command.destination !== null
  const bucket = bucketOfKey(wordsOf(request)[writesLast ? places.at(-1)! : places[0]!]!)
  return runOnCopies(p, queued, bucket, (key) => bucketOfKey(key) !== bucket, true)
}

/** Runs the command in this bucket, with copies in place of the keys for which `isCopied` is true. */
export function* runOnCopies(
  p: Planner,
  queued: QueuedCommand,
  bucket: number,
  isCopied: (key: Buffer) => boolean,
  isLast = false,
): Plan {
  const words = wordsOf(queued.request)
  const places = keyPlacesOf(queued).filter((i) => isCopied(words[i]!))
  const byName = Map.groupBy(places, (i) => words[i]!.toString('latin1'))
  const isCopy = queued.command.fullName === 'copy'
  const sources = Array.from(byName.values(), ([i]) => words[i!]!)
  const replies = yield {
    calls: sources.flatMap((key) => (isCopy ? readKey(key) : [onKey('DUMP', key)])),
    holds: [bucket],
  }
  const calls = [...byName.values()].flatMap((own, n) => {
    const copy = p.temporary(bucket)
    for (const i of own) words[i] = copy
    return writeValue(copy, isCopy ? replies : [replies[n]!])
  })
  const results = yield {calls: [...calls, callOf(bucket, words)], isLast}
  requireWritten(results.slice(0, -1))
  return results.at(-1)!
}

/** RENAME and RENAMENX. Each half is a RENAME with a temporary key, so the notifications are those of one server. */
export function* rename(p: Planner, {command, request}: QueuedCommand): Plan {
  const [, source, target] = wordsOf(request) as [Buffer, Buffer, Buffer]
  const isNx = command.fullName === 'renamenx'
  if (target.length > KEY_BYTES_MAX) return errorReply(ERR_TOO_LONG)
  const looks = [...readKey(source), onKey('EXISTS', target)].map((call) => ({...call, isQuiet: true}))
  const trial = {...onKey('SET', p.temporary(bucketOfKey(source)), ''), isQuiet: true}
  const replies = yield {calls: [...looks, trial], flags: NEEDS_ROOM | MAY_LACK_ROOM}
  const [payload, , , isTaken, room] = replies as [Buffer, Buffer, Buffer, Buffer, Buffer]
  if (isNull(payload)) return errorReply(ERR_NO_SUCH_KEY)
  if (isNx && isTaken.equals(ONE)) return ZERO
  const copy = p.temporary(bucketOfKey(target))
  const away = onKey('RENAME', source, p.temporary(bucketOfKey(source)))
  const calls = [away, ...writeValue(copy, replies), onKey('RENAME', copy, target)]
  // Redis renames when it is full. A full master refuses only a value whose own master has room for it.
  const results = yield {calls, flags: isErrorReply(room) ? IGNORES_ROOM : NEEDS_ROOM}
  requireWritten(results.slice(0, -1))
  // By the clock of the target's master the value has expired.
  if (isErrorReply(results.at(-1)!)) yield {calls: [onKey('DEL', target)]}
  return isNx ? ONE : OK_REPLY
}

/** The calls that read a key's value, its expiry, and whether it is blessed. */
function readKey(key: Buffer): Call[] {
  const facts = [onKey('PEXPIRETIME', key), callOf(bucketOfKey(key), ['BLESS', 'GET', key])]
  return [onKey('DUMP', key), ...facts.map((call) => ({...call, isQuiet: true}))]
}

/** The calls that give a key what the replies to `readKey` say, or only the value if the others are left out. */
function writeValue(key: Buffer, [dumped, time, blessing]: readonly Buffer[]): Call[] {
  requireWritten([dumped!])
  const payload = bulkOf(dumped!)
  if (payload === null) return []
  const until = time === undefined ? -1 : integerOf(time)
  return [
    onKey('RESTORE', key, '0', payload),
    ...(blessing?.includes(NO_EVICT) ? [callOf(bucketOfKey(key), ['BLESS', 'SET', key, NO_EVICT])] : []),
    ...(until < FIRST_TIME ? [] : [onKey('PEXPIREAT', key, `${until}`)]),
  ]
}

/** Ends the transaction if a step that cannot fail on one server has failed. */
export function requireWritten(replies: readonly Buffer[]): void {
  const error = replies.find(isErrorReply)
  if (error !== undefined) throw new Refusal(error.toString('latin1', 1, error.length - 2))
}
