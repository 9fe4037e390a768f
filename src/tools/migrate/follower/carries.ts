/** Writes of the old server that move a value, or parts of one, to a key in another bucket. */
import {readMovedMembers, type MovedMembers} from '../../../protocol/moved-members.ts'
import {NeedsSnapshot} from './needs-snapshot.ts'
import type {Reply} from '../../../client/protocol/reply.ts'

/** A command whose first argument is a key. */
export type OnKey = readonly [name: string | Buffer, key: Buffer, ...rest: (string | number | Buffer)[]]
/** Each command runs in the bucket of `key`, or else in that of its first argument. */
export type Read = (commands: readonly OnKey[], key?: Buffer) => Promise<readonly Reply[]>

/** A write that takes values to the bucket of its target. */
export interface Carry {
  readonly target: Buffer
  /** The commands for the target's bucket. `read` sees the keys as they were before the write. */
  write(read: Read): Promise<(readonly (string | number | Buffer)[])[]>
  /** The key from which the values are removed, once the target has them. */
  readonly source?: Buffer
  /** The commands that do so. Null if they depend on what `write` has read, and that has not run. */
  rest?(): readonly OnKey[] | null
}

export const wordOf = (arg: Buffer | undefined): string => arg?.toString('latin1', 0, 16).toUpperCase() ?? ''

function lacking(): never {
  throw new NeedsSnapshot('kv lacks a value that the old server has moved')
}

export function required(value: Reply | undefined): Buffer {
  return Buffer.isBuffer(value) ? value : lacking()
}

function requiredList(values: Reply | undefined): Buffer[] {
  return Array.isArray(values) && values.length > 0 ? values.map(required) : lacking()
}

/** RENAME, COPY and MOVE. */
export function carryKey(source: Buffer, target: Buffer, isMove: boolean, hasBless: boolean): Carry {
  const write: Carry['write'] = async (read) => {
    const looks: OnKey[] = [
      ['DUMP', source],
      ['PEXPIRETIME', source],
    ]
    const [payload, at, marks] = await read(
      hasBless ? [...looks, ['BLESS', Buffer.from('GET'), source]] : looks,
      source,
    )
    const restore = ['RESTORE', target, Math.max(0, Number(at)), required(payload), 'REPLACE', 'ABSTTL']
    if (!hasBless) return [restore]
    return [restore, ['BLESS', Array.isArray(marks) && marks.length > 0 ? 'SET' : 'CLEAR', target, 'NO-EVICT']]
  }
  return {target, write, ...(isMove && {source, rest: () => [['DEL', source]]})}
}

/** SMOVE. The member keeps its expiry. */
export function carryMember(source: Buffer, target: Buffer, member: Buffer, mayExpire: boolean): Carry {
  const write: Carry['write'] = async (read) => {
    if (!mayExpire) return [['SADD', target, member]]
    const [times] = await read([['SPEXPIRETIME', source, 'MEMBERS', 1, member]])
    const at = Number((times as Reply[])[0])
    return [['SADDEX', target, ...(at < 0 ? [] : ['PXAT', at]), 'MEMBERS', 1, member]]
  }
  return {target, write, source, rest: () => [['SREM', source, member]]}
}

/** RPOPLPUSH, LMOVE and LMOVEM. */
export function carryElements([, source, target, from, to, , amount, order]: readonly Buffer[]): Carry {
  const [popsLeft, pushesLeft] = [wordOf(from) === 'LEFT', wordOf(to) !== 'RIGHT']
  const count = Math.min(Number(amount?.toString() ?? 1), Number.MAX_SAFE_INTEGER)
  const write: Carry['write'] = async (read) => {
    const elements = requiredList((await read([['LRANGE', source!, ...(popsLeft ? [0, count - 1] : [-count, -1])]]))[0])
    const isReversed = wordOf(order) === 'OBO' ? !popsLeft : pushesLeft
    return [[pushesLeft ? 'LPUSH' : 'RPUSH', target!, ...(isReversed ? elements.reverse() : elements)]]
  }
  return {target: target!, write, source: source!, rest: () => [[popsLeft ? 'LPOP' : 'RPOP', source!, count]]}
}

/** ZMOVE. The source moves its members to `temporary`, a key of its own bucket. */
export function carryRange([, source, target, ...options]: readonly Buffer[], temporary: Buffer): Carry {
  const where = wordOf(options[0])
  const count = wordOf(options.at(-2)) === 'COUNT' ? options.at(-1)! : where === 'BYSCORE' ? -1 : 1
  const range = where === 'BYSCORE' ? options.slice(1, 3) : where === 'MAX' ? ['+inf', '-inf', 'REV'] : ['-inf', '+inf']
  const write: Carry['write'] = async (read) => {
    const [found] = await read([['ZRANGE', source!, ...range, 'BYSCORE', 'LIMIT', 0, count, 'WITHSCORES']])
    // ZADD takes each score before its member.
    return [['ZADD', target!, ...requiredList(found).reverse()]]
  }
  const rest = (): OnKey[] => [
    ['ZMOVE', source!, temporary, ...options],
    ['DEL', temporary],
  ]
  return {target: target!, write, source: source!, rest}
}

/** ZMOVEMEMBER. */
export function carryNamed(args: readonly Buffer[]): Carry {
  const [, source, target] = args as [Buffer, Buffer, Buffer]
  const {places, mustExist} = readMovedMembers(args) as MovedMembers
  const names = places.map((i) => args[i]!)
  let moved = mustExist === null ? names : null
  const write: Carry['write'] = async (read) => {
    const [scores, others] = (await read([source, target].map((key) => ['ZMSCORE', key, ...names]))) as Reply[][]
    const moves = (_: unknown, i: number): boolean => scores![i] !== null && mustExist !== (others![i] === null)
    moved = requiredList(names.filter(moves))
    const movedScores = scores!.filter(moves).map(required)
    return [['ZADD', target, ...moved.flatMap((name, i) => [movedScores[i]!, name])]]
  }
  return {target, write, source, rest: () => moved && [['ZREM', source, ...moved]]}
}
