/**
 * Describes a write of the old server whose keys are in several buckets of the spread database, as commands on one
 * bucket each. No client reads a followed bucket, so they need not be atomic. The write has succeeded on the old
 * server, so its conditions are not checked again.
 */
import {keyBucket} from '../../../base/crc16.ts'
import {keyPlaces, keysAt} from '../../../client/commands/key-positions.ts'
import {keyOfPattern, patternPlaces} from '../../../protocol/sort-patterns.ts'
import {keyOfBucket} from '../../../protocol/migration.ts'
import {requestOfList} from '../../../resp/request.ts'
import {
  carryElements,
  carryKey,
  carryMember,
  carryNamed,
  carryRange,
  required,
  wordOf,
  type Carry,
  type OnKey,
} from './carries.ts'

export interface CrossingOptions {
  /** A part of the names of temporary keys. */
  readonly unique: string
  /** False if the cluster's level has neither BLESS nor members that expire. */
  readonly isAtLevel10: boolean
}

/** The number of operands of the options that may come before STORE, and the index of each command's first option. */
const OPERANDS: Readonly<Record<string, number>> = {BY: 1, GET: 1, LIMIT: 2, COUNT: 1, STORE: 1, STOREDIST: 1}
const FIRST_OPTION: Readonly<Record<string, number>> = {sort: 2, georadius: 6, georadiusbymember: 5}

const bucketOf = (key: Buffer): number => keyBucket(key, 0, key.length)

/** `name` is in lower case, here and below. */
export function takesSeveralKeys(name: string): boolean {
  const {first, last, countAt} = keyPlaces(name)
  return first !== last || countAt > 0 || name in FIRST_OPTION
}

/** Null if the write has one bucket. A list is its commands, which are independent of each other. */
export function crossingWrite(
  name: string,
  args: readonly Buffer[],
  {unique, isAtLevel10}: CrossingOptions,
): OnKey[] | Carry | null {
  const places = [...keysAt(keyPlaces(name), args.length, (i) => wordOf(args[i])), ...storePlace(name, args)]
  const patterns = name === 'sort' ? patternPlaces(requestOfList(args)) : []
  if (patterns.length === 0 && new Set(places.map((i) => bucketOf(args[i]!))).size < 2) return null
  const [word, source, target] = args as [Buffer, Buffer, Buffer]
  switch (name) {
    case 'del':
    case 'unlink':
    case 'json.mset':
      return places.map((i) => [word, args[i]!, ...args.slice(i + 1, i + keyPlaces(name).step)])
    case 'mset':
    case 'msetnx':
    case 'msetex': {
      const options = args.slice(places.at(-1)! + 2).filter((one) => !/^[NX]X$/.test(wordOf(one)))
      return places.map((i) => ['SET', args[i]!, args[i + 1]!, ...options])
    }
    case 'smove':
      return carryMember(source, target, args[3]!, isAtLevel10)
    case 'rename':
    case 'renamenx':
    case 'copy':
      return carryKey(source, target, name !== 'copy', isAtLevel10)
    case 'rpoplpush':
    case 'lmove':
    case 'lmovem':
      return carryElements(args)
    case 'zmove':
      return carryRange(args, temporaryPrefix(source, unique))
    case 'zmovemember':
      return carryNamed(args)
    default:
      return onCopies(args, name in FIRST_OPTION ? places.toReversed() : places, patterns, unique)
  }
}

/** What the temporary keys in the bucket of this key begin with. */
function temporaryPrefix(key: Buffer, unique: string): Buffer {
  return Buffer.from(`kv:migrate:${keyOfBucket(bucketOf(key))}${unique}:`)
}

/** The index of the key after the last STORE, if there is one. */
function storePlace(name: string, args: readonly Buffer[]): number[] {
  let places: number[] = []
  for (let i = FIRST_OPTION[name] ?? args.length; i < args.length; i += 1 + (OPERANDS[wordOf(args[i])] ?? 0))
    if (wordOf(args[i]).startsWith('STORE')) places = [i + 1]
  return places
}

/**
 * Runs the command itself in its target's bucket, on copies of the keys that it reads elsewhere. A copy's name is that
 * of its key behind a prefix, so the same prefix makes a pattern of SORT name copies.
 */
function onCopies(
  args: readonly Buffer[],
  [targetAt, ...sourcePlaces]: readonly number[],
  patterns: readonly number[],
  unique: string,
): Carry {
  const target = args[targetAt!]!
  const prefix = temporaryPrefix(target, unique)
  const copyOf = (key: Buffer): Buffer => Buffer.concat([prefix, key])
  const places = sourcePlaces.filter((i) => bucketOf(args[i]!) !== bucketOf(target))
  const write: Carry['write'] = async (read) => {
    const [elements] = patterns.length === 0 ? [[]] : await read([['SORT_RO', args[1]!, 'BY', 'nosort']])
    const formed = patterns.flatMap((i) => (elements as Buffer[]).flatMap((one) => keyOfPattern(args[i]!, one) ?? []))
    const keys = [...places.map((i) => args[i]!), ...formed]
    const distinct = [...new Map(keys.map((key) => [key.toString('latin1'), key])).values()]
    const payloads = await read(distinct.map((key) => ['DUMP', key]))
    const copies = distinct.flatMap((key, i) => (payloads[i] ? [[copyOf(key), required(payloads[i])] as const] : []))
    const renamed = new Set([...places, ...patterns])
    return [
      ...copies.map(([name, payload]) => ['RESTORE', name, 0, payload]),
      args.map((arg, i) => (renamed.has(i) ? copyOf(arg) : arg)),
      ...copies.map(([name]) => ['DEL', name]),
    ]
  }
  return {target, write}
}
