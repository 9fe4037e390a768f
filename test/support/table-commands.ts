/**
 * Random requests for any command, built from the arguments that the command table documents, so that every option
 * occurs.
 */
import type {ArgumentSpec, Command} from '../../src/core/execution/command/command.ts'
import type {Random} from './random.ts'

const FAR_S = 33_177_117_420
const COUNTS = /^num(keys|fields|ids)$/
const TEXTS: readonly (readonly [name: RegExp, words: readonly string[]])[] = [
  [/group/, ['g']],
  [/(^|-)id|start|end|threshold/, ['1-1', '2-1', '0', '1', '-', '+', '>', '$', '*', '9-1']],
  [/min|max|stop/, ['0', '9', '-inf', '+inf', '-', '+']],
  [/operation/, ['AND', 'OR', 'XOR', 'NOT']],
  [/encoding/, ['u8', 'i5']],
  [/^path$/, ['$', '$.*', '$..*']],
  [/./, ['a', 'b', '1']],
]

/** The requests that give a key a value of each kind. */
export const FILLERS: readonly ((key: string) => string[][])[] = [
  () => [],
  (key) => [['SET', key, '1', 'EXAT', `${FAR_S}`]],
  (key) => [['RPUSH', key, 'a', 'b', '1']],
  (key) => [['SADD', key, 'a', 'b', '1']],
  (key) => [['PFADD', key, 'x']],
  (key) => [['GEOADD', key, '1', '1', 'a', '2', '2', 'b']],
  (key) => [['ZADD', key, '1', 'a', '2', 'b', '3', '1']],
  (key) => [
    ['HSET', key, 'a', '1', 'b', '2'],
    ['HEXPIREAT', key, `${FAR_S}`, 'FIELDS', '1', 'a'],
  ],
  (key) => [
    ['XADD', key, '1-1', 'a', '1'],
    ['XADD', key, '2-1', 'a', '1'],
    ['XGROUP', 'CREATE', key, 'g', '0'],
    ['XREADGROUP', 'GROUP', 'g', 'a', 'COUNT', '1', 'STREAMS', key, '>'],
  ],
]

/** These are apart from FILLERS, because the servers that kv is compared with lack their types. */
export const MODULE_FILLERS: Readonly<Record<string, typeof FILLERS>> = {
  json: [(key) => [['JSON.SET', key, '$', '[1,"a",true,[1,2]]']]],
  bloom: [() => [], (key) => [['BF.ADD', key, 'x']]],
  suggestion: [() => [], (key) => [['FT.SUGADD', key, 'a', '1']]],
}

export interface Documented {
  readonly fullName: string
  readonly spec: Pick<Command['spec'], 'args'>
}

export function randomRequest(random: Random, {fullName, spec}: Documented, keys: readonly string[]): string[] {
  return [...fullName.split('|'), ...new Words(random, keys).ofAll(spec.args ?? [])]
}

class Words {
  readonly #random: Random
  readonly #keys: readonly string[]
  /** How often the arguments that repeat do so. */
  readonly #count: number

  constructor(random: Random, keys: readonly string[]) {
    this.#random = random
    this.#keys = keys
    this.#count = 1 + random.below(2)
  }

  ofAll(args: readonly ArgumentSpec[]): string[] {
    return args.flatMap((arg) => (arg.optional && this.#random.chance(0.6) ? [] : this.#of(arg)))
  }

  #of(arg: ArgumentSpec): string[] {
    const token = arg.token === undefined ? [] : [arg.token]
    const values = Array.from({length: arg.multiple ? this.#count : 1}, () => this.#value(arg))
    return arg.multipleToken ? values.flatMap((value) => [...token, ...value]) : [...token, ...values.flat()]
  }

  #value({name, type, args = []}: ArgumentSpec): string[] {
    const random = this.#random
    if (type === 'pure-token') return []
    if (type === 'block') return this.ofAll(args)
    if (type === 'oneof') return this.#of(random.pick(args))
    if (type === 'key') return [random.pick(this.#keys)]
    if (type === 'unix-time') return [`${FAR_S * (name.includes('milli') ? 1000 : 1) + random.below(3) - 1}`]
    if (COUNTS.test(name)) return [`${this.#count}`]
    // Redis 8.8 answers twice to SET with GET and a malformed digest.
    if (/digest/.test(name)) return ['0123456789abcdef']
    if (/seconds/.test(name)) return ['100000000']
    if (type === 'integer') return [random.pick(['0', '1', '1', '2', '-1', '9'])]
    if (type === 'double') return [random.pick(['0', '1', '2.5', '50'])]
    return [random.pick(TEXTS.find(([pattern]) => pattern.test(name))![1])]
  }
}
