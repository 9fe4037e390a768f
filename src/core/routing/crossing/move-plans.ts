/**
 * Commands that move parts from one key to another. Each plan looks at the parts, and then removes and adds them in the
 * order of Redis' notifications.
 */
import {KEY_BYTES_MAX} from '../../../constants.ts'
import {arrayElements, isErrorReply} from '../../../resp/reply-elements.ts'
import {ERR_TOO_LONG} from '../../execution/context.ts'
import {readMovedMembers} from '../../../protocol/moved-members.ts'
import {
  ONE,
  ZERO,
  arrayOf,
  bucketOfKey,
  bulkOf,
  callOf,
  errorReply,
  integerOf,
  isNull,
  isWord,
  onKey,
  withoutKeys,
  wordsOf,
  type Call,
  type Plan,
  type Planner,
} from './plan.ts'
import type {QueuedCommand} from '../../execution/session/session.ts'

type Words = [name: Buffer, source: Buffer, target: Buffer, ...rest: Buffer[]]

const quiet = (call: Call): Call => ({...call, isQuiet: true})
const numberIn = (word: Buffer | undefined): number => Number(word?.toString('latin1', 0, 32))

/** The elements that LMOVEM or BLMOVEM moves at least and at most. Wrong arguments give 1. */
export function movedCounts(words: readonly Buffer[]): {least: number; most: number} {
  const most = words.length < 8 ? 1 : Math.min(numberIn(words.at(-2)), Number.MAX_SAFE_INTEGER)
  if (!(Number.isInteger(most) && most > 1)) return {least: 1, most: 1}
  return {least: isWord(words.at(-3)!, 'EXACTLY') ? most : 1, most}
}

/** LMOVE, LMOVEM and their like. */
function* moveElements(p: Planner, queued: QueuedCommand): Plan {
  const words = wordsOf(queued.request) as Words
  const [, source, target, from, to] = words
  const {fullName} = queued.command
  const [popsLeft, pushesLeft] = fullName.endsWith('rpoplpush')
    ? [false, true]
    : [isWord(from!, 'LEFT'), isWord(to!, 'LEFT')]
  const {least, most} = movedCounts(words)
  const look = onKey('LRANGE', source, popsLeft ? '0' : `${-most}`, popsLeft ? `${most - 1}` : '-1')
  const calls = [withoutKeys(p, queued, look.bucket), quiet(look), quiet(onKey('LLEN', target))]
  const [nothing, found, length] = (yield {calls}) as [Buffer, Buffer, Buffer]
  if (isErrorReply(nothing) || isErrorReply(found)) return isErrorReply(nothing) ? nothing : found
  const elements = arrayElements(found)
  if (elements.length < least || isErrorReply(length)) return elements.length < least ? nothing : length
  if (popsLeft === pushesLeft && isWord(words.at(-1)!, 'OBO')) elements.reverse()
  const values = (pushesLeft ? elements.toReversed() : elements).map((element) => bulkOf(element)!)
  const push = callOf(bucketOfKey(target), [pushesLeft ? 'LPUSH' : 'RPUSH', target, ...values])
  yield {calls: [push, onKey(popsLeft ? 'LPOP' : 'RPOP', source, `${values.length}`)], isLast: true}
  return fullName.endsWith('movem') ? arrayOf(elements) : elements[0]!
}

function* moveMember(_: Planner, {request}: QueuedCommand): Plan {
  const [, source, target, member] = wordsOf(request) as [Buffer, Buffer, Buffer, Buffer]
  if (target.length > KEY_BYTES_MAX || member.length > KEY_BYTES_MAX) return errorReply(ERR_TOO_LONG)
  const named = ['MEMBERS', '1', member]
  const looks = [source, target].map((key) => onKey('SPEXPIRETIME', key, ...named))
  const [exists, ...replies] = yield {calls: [onKey('EXISTS', source), ...looks].map(quiet)}
  const error = replies.find(isErrorReply)
  if (exists!.equals(ZERO) || error !== undefined) return exists!.equals(ZERO) ? ZERO : error!
  const [at, targetAt] = replies.map((reply) => integerOf(arrayElements(reply)[0]!)) as [number, number]
  if (at < -1) return ZERO
  const add = onKey('SADD', target, member)
  const expire = at >= 0 ? [onKey('SPEXPIREAT', target, `${at}`, ...named)] : []
  const persist = at < 0 && targetAt >= 0 ? [onKey('SPERSIST', target, ...named)] : []
  yield {calls: [onKey('SREM', source, member), add, ...expire, ...persist], isLast: true}
  return ONE
}

/** A member and its score, as they are in a reply. */
type Scored = readonly [name: Buffer, score: Buffer]

/** `remove` is the command that takes the members from the source. */
function* moveScored([, source, target]: Words, members: readonly Scored[], remove: string): Plan {
  const names = members.map(([name]) => bulkOf(name)!)
  const pairs = members.flatMap(([, score], i) => [bulkOf(score) ?? score.subarray(1, -2), names[i]!])
  const removal = callOf(bucketOfKey(source), [remove, source, ...(remove === 'ZREM' ? names : [`${names.length}`])])
  yield {calls: [removal, callOf(bucketOfKey(target), ['ZADD', target, ...pairs])], isLast: true}
  return arrayOf(members.map(arrayOf))
}

/** Returns the reply if the move ends here, and otherwise the reply for no members and the replies of `looks`. */
function* lookAtScored(p: Planner, queued: QueuedCommand, looks: readonly Call[]): Plan<Buffer | Buffer[]> {
  const [, source, target] = wordsOf(queued.request) as Words
  const sizes = [source, target].map((key) => onKey('ZCARD', key))
  const calls = [withoutKeys(p, queued, sizes[0]!.bucket), ...[...sizes, ...looks].map(quiet)]
  const [nothing, size, ...rest] = (yield {calls}) as [Buffer, Buffer, ...Buffer[]]
  if (isErrorReply(nothing) || size.equals(ZERO)) return nothing
  return [size, ...rest].find(isErrorReply) ?? [nothing, ...rest.slice(1)]
}

function* moveRange(p: Planner, queued: QueuedCommand): Plan {
  const words = wordsOf(queued.request) as Words
  const [, source, , where] = words
  const isByScore = isWord(where!, 'BYSCORE')
  const count = isWord(words.at(-2)!, 'COUNT') && words.length > 5 ? words.at(-1)! : isByScore ? '-1' : '1'
  const isMax = isWord(where!, 'MAX')
  const range = isByScore ? words.slice(4, 6) : isMax ? ['+inf', '-inf', 'REV'] : ['-inf', '+inf']
  const found = yield* lookAtScored(p, queued, [
    onKey('ZRANGE', source, ...range, 'BYSCORE', 'LIMIT', '0', count, 'WITHSCORES'),
  ])
  if (!Array.isArray(found)) return found
  const elements = arrayElements(found[1]!)
  const flat = p.proto === 3 ? elements.flatMap((pair) => arrayElements(pair)) : elements
  const members = flat.flatMap((name, i): Scored[] => (i % 2 === 0 ? [[name, flat[i + 1]!]] : []))
  if (members.length === 0) return found[0]!
  return yield* moveScored(words, members, isByScore ? 'ZREM' : isMax ? 'ZPOPMAX' : 'ZPOPMIN')
}

function* moveNamed(p: Planner, queued: QueuedCommand): Plan {
  const words = wordsOf(queued.request) as Words
  const named = readMovedMembers(words)
  if (typeof named === 'string') return errorReply(named)
  const names = named.places.map((i) => words[i]!)
  const looks = [words[1], words[2]].map((key) => callOf(bucketOfKey(key), ['ZMSCORE', key, ...names]))
  const found = yield* lookAtScored(p, queued, looks)
  if (!Array.isArray(found)) return found
  const [scores, others] = [arrayElements(found[1]!), arrayElements(found[2]!)]
  const members = names.flatMap((name, i): Scored[] => {
    const bulk = Buffer.concat([Buffer.from(`$${name.length}\r\n`), name, Buffer.from('\r\n')])
    return isNull(scores[i]!) || named.mustExist === isNull(others[i]!) ? [] : [[bulk, scores[i]!]]
  })
  return members.length === 0 ? found[0]! : yield* moveScored(words, members, 'ZREM')
}

export const MOVE_PLANS = {
  ...Object.fromEntries(
    ['lmove', 'blmove', 'lmovem', 'blmovem', 'rpoplpush', 'brpoplpush'].map((name) => [name, moveElements]),
  ),
  smove: moveMember,
  zmove: moveRange,
  bzmove: moveRange,
  zmovemember: moveNamed,
}
