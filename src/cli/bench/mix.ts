/** Which operations a run consists of, and in what proportion: `get:9,set:1`, or a name for such a list, `queue`. */
import {KvError} from '../../errors.ts'
import {typedList} from '../../tools/text/pasted-text.ts'
import type {Argument} from '../../resp/request-encoder.ts'

export interface BenchScript {
  readonly source: Buffer
  readonly sha: string
  /** The script's arguments. If undefined, the value is its only argument. */
  readonly args: readonly string[] | undefined
}

/**
 * An element of the run's key space is a number; each operation says which key it is. Hashes, lists and sorted sets
 * hold ten elements each, so that element 42 is the field `f2` of hash 4.
 */
export interface Operation {
  /** Part of the key's name, so that strings, hashes, counters, lists and sorted sets never share a key. */
  readonly family: 's' | 'm' | 'c' | 'l' | 'z' | 'e'
  /** Elements that share one key. */
  readonly elementsPerKey: number
  /** The write that must run first, so that this read finds something. */
  readonly loadedBy?: OperationName
  readonly args: (key: string, field: string, value: Uint8Array, script?: BenchScript) => Argument[]
}

export const OPERATIONS = {
  get: {family: 's', elementsPerKey: 1, loadedBy: 'set', args: (key) => ['GET', key]},
  set: {family: 's', elementsPerKey: 1, args: (key, _field, value) => ['SET', key, value]},
  hget: {family: 'm', elementsPerKey: 10, loadedBy: 'hset', args: (key, field) => ['HGET', key, field]},
  hset: {family: 'm', elementsPerKey: 10, args: (key, field, value) => ['HSET', key, field, value]},
  incr: {family: 'c', elementsPerKey: 1, args: (key) => ['INCR', key]},
  lpush: {family: 'l', elementsPerKey: 10, args: (key, _field, value) => ['LPUSH', key, value]},
  rpop: {family: 'l', elementsPerKey: 10, loadedBy: 'lpush', args: (key) => ['RPOP', key]},
  zincrby: {family: 'z', elementsPerKey: 10, args: (key, field) => ['ZINCRBY', key, '1', field]},
  zrange: {
    family: 'z',
    elementsPerKey: 10,
    loadedBy: 'zincrby',
    args: (key) => ['ZRANGE', key, '0', '9', 'REV', 'WITHSCORES'],
  },
  script: {
    family: 'e',
    elementsPerKey: 1,
    args: (key, _field, value, script) => ['EVALSHA', script!.sha, 1, key, ...(script!.args ?? [value])],
  },
} as const satisfies Record<string, Omit<Operation, 'loadedBy'> & {loadedBy?: string}>

export type OperationName = keyof typeof OPERATIONS

/** Named mixes that imitate typical applications. */
export const MIXES: ReadonlyMap<string, string> = new Map([
  ['queue', 'lpush:1,rpop:1'],
  ['leaderboard', 'zincrby:9,zrange:1'],
])

export interface Share {
  readonly name: OperationName
  readonly weight: number
}

/** `get:9,set:1`, `get`, `get,hset:3`; a weight that is left out is 1. Errors: E_USAGE. */
export function parseMix(text: string): readonly Share[] {
  const named = MIXES.get(text.trim().toLowerCase())
  if (named !== undefined) return parseMix(named)
  const parts = typedList(text.replace(/\s*:\s*/g, ':'))
  const shares = (parts.length === 0 ? [''] : parts).map((part): Share => {
    const [name = '', weight = '1', ...rest] = part.toLowerCase().split(':')
    if (!isOperation(name))
      throw usage(text, `"${name}" is none of ${[...Object.keys(OPERATIONS), ...MIXES.keys()].join(', ')}`)
    if (rest.length > 0 || !/^\d{1,6}$/.test(weight) || Number(weight) === 0) {
      throw usage(text, `the weight of ${name} must be a whole number from 1`)
    }
    return {name, weight: Number(weight)}
  })
  const names = new Set(shares.map((share) => share.name))
  if (names.size !== shares.length) throw usage(text, 'an operation is named twice')
  return shares
}

/** The writes that must come first, so that the mix's reads find something. */
export function loadsFor(mix: readonly Share[]): readonly OperationName[] {
  const loads = mix
    .map(({name}) => OPERATIONS[name])
    .flatMap((operation) => ('loadedBy' in operation ? [operation.loadedBy] : []))
  return [...new Set(loads)]
}

function isOperation(name: string): name is OperationName {
  return Object.hasOwn(OPERATIONS, name)
}

function usage(text: string, why: string): KvError {
  return new KvError('E_USAGE', `--mix ${text} is not a mix: ${why}.`, 'For example: --mix get:9,set:1')
}
