/** Commands that make keys of every type, at the sizes at which Redis changes their encoding. */
import {Prng} from '../../src/base/prng.ts'
import type {Arg} from '../support/raw-connection.ts'

export const FAR_MS = 4_000_000_000_000
export const LIBRARY = "#!lua name=lib\nredis.register_function('seven', function() return 7 end)"

const INTEGERS = [
  0,
  12,
  13,
  127,
  128,
  -1,
  -4096,
  4095,
  4096,
  -32_768,
  32_767,
  2 ** 23,
  -(2 ** 23),
  2 ** 31 - 1,
  -(2 ** 31),
]
const ODD_WORDS = ['', '007', '-0', '1.5', '9223372036854775807', '-9223372036854775808', '9223372036854775808']
/** Around the limits of RDB's lengths and of a listpack's entries. Servers disagree on an entry of 16,378 bytes. */
const LENGTHS = [20, 21, 63, 64, 65, 125, 126, 127, 4095, 4096, 16_377, 16_379, 16_384]
const SCORES = ['0', '-1', '3.25', '1e300', '-1e-300', 'inf', '-inf', '9007199254740993', '0.1']

export interface DataOptions {
  readonly seed: number
  readonly keys: number
  /** The most parts that a value has. */
  readonly parts: number
  readonly hasFieldExpiry?: boolean
  readonly databases?: readonly number[]
}

class Maker {
  readonly random: Prng
  /** Of the key that is being made: all its words are integers, short, or anything. */
  style = 0

  constructor(seed: number) {
    this.random = new Prng(seed)
  }

  pick<T>(choices: readonly T[]): T {
    return choices[this.random.below(choices.length)]!
  }

  word(): Arg {
    const kind = this.style === 0 ? 0 : this.random.below(this.style === 1 ? 30 : 32)
    if (kind < 5) return this.pick(INTEGERS) + this.random.below(3) * this.random.below(1000)
    if (kind < 7) return this.pick(ODD_WORDS)
    const length = kind < 30 ? this.random.below(20) : this.pick(LENGTHS)
    const values = this.pick([2, 256])
    return Uint8Array.from({length}, () => this.random.below(values))
  }

  words(count: number): Arg[] {
    return Array.from({length: count}, () => this.word())
  }

  stream(key: Arg, count: number): Arg[][] {
    const ids = Array.from({length: count}, (_, i) => `${1 + (i >> 2) * 70_000}-${(i & 3) * 5}`)
    const fields = (): Arg[] => (this.random.below(3) === 0 ? this.words(4) : ['a', this.word()])
    const commands: Arg[][] = ids.map((id) => ['XADD', key, id, ...fields()])
    if (this.random.below(2) === 0) commands.push(['XADD', key, '18446744073709551615-7', 'last', 1])
    for (const group of ['g', 'other'].slice(this.random.below(3))) {
      commands.push(['XGROUP', 'CREATE', key, group, 0], ['XGROUP', 'CREATECONSUMER', key, group, 'idle'])
      for (const consumer of ['one', 'two'])
        commands.push(['XREADGROUP', 'GROUP', group, consumer, 'COUNT', 1 + (count >> 2), 'STREAMS', key, '>'])
      commands.push(
        ['XACK', key, group, this.pick(ids)],
        ['XCLAIM', key, group, 'two', 0, ids[0]!, 'RETRYCOUNT', 70_000],
      )
    }
    commands.push(['XDEL', key, this.pick(ids)], ['XTRIM', key, 'MAXLEN', this.pick([0, count >> 1, count, count])])
    return commands
  }

  key(key: Arg, {parts, hasFieldExpiry}: DataOptions): Arg[][] {
    const count = this.pick([1, 2, 5, 20, 129, parts].filter((one) => one <= parts))
    this.style = this.random.below(3)
    const type = this.random.below(6)
    if (type === 0) return [['SET', key, this.word()]]
    if (type === 1) return [['RPUSH', key, ...this.words(count)]]
    if (type === 2) return [['SADD', key, ...this.words(count)]]
    if (type === 3) return [['ZADD', key, ...this.words(count).flatMap((member) => [this.pick(SCORES), member])]]
    if (type === 4) return this.stream(key, count)
    const pairs = this.words(2 * count)
    const expiring = hasFieldExpiry ? [pairs[0]!, pairs.at(-2)!].slice(this.random.below(3)) : []
    return [['HSET', key, ...pairs], ...expiring.map((field, i) => ['HPEXPIREAT', key, FAR_MS + i, 'FIELDS', 1, field])]
  }
}

export function randomData(options: DataOptions): Arg[][] {
  const {seed, keys, databases = [0, 3]} = options
  const maker = new Maker(seed)
  const commands: Arg[][] = [['FUNCTION', 'LOAD', LIBRARY]]
  for (let i = 0; i < keys; i++) {
    const key = maker.pick([`${i}`, `key:${i}`, `{1}tagged:${i}`, Buffer.from(`\xff\r\n${i}`, 'latin1')])
    commands.push(['SELECT', maker.pick(databases)], ...maker.key(key, options))
    if (maker.random.below(3) === 0) commands.push(['PEXPIREAT', key, FAR_MS + i])
  }
  return commands
}
