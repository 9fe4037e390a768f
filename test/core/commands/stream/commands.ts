/**
 * Random commands on streams with what the model (plain.ts) answers. So many entries that streams become large, split
 * and join their blocks.
 */
import {PlainStream} from './plain.ts'
import type {Random} from '../../../support/random.ts'
import type {Argument, Plain, TestEngine} from '../../support.ts'

export const KEYS = ['{s}1', '{s}2']
const GROUPS = ['g', 'workers']
const CONSUMERS = ['alice', 'bob', 'carol']
const VALUES = ['', 'v', 'x'.repeat(40), 'y'.repeat(700)]

type Step = (random: Random, key: string, stream: PlainStream) => readonly [command: Argument[], reply: Plain]

/** Ids that are there, that were, or that never were. */
function ids(random: Random, stream: PlainStream): number[] {
  const from = random.below(stream.last + 2)
  return Array.from({length: 1 + random.below(random.chance(0.2) ? 300 : 4)}, (_, i) => from + i).filter((id) => id > 0)
}

const names = (list: readonly number[]): string[] => list.map((id) => `${id}-0`)

const ENTRIES: readonly Step[] = [
  (random, key, stream) => {
    const value = random.pick(VALUES)
    const id = stream.last + 1 + random.below(3)
    return [['xadd', key, `${id}-0`, 'field', value], stream.add(id, value)]
  },
  (random, key, stream) => {
    const id = stream.last + 1
    const length = random.below(400)
    const reply = stream.add(id, 'w')
    stream.trim(length)
    return [['xadd', key, 'maxlen', length, `${id}-0`, 'field', 'w'], reply]
  },
  (random, key, stream) => {
    const gone = ids(random, stream)
    if (gone.length === 0) return [['xlen', key], stream.entries.length]
    return [['xdel', key, ...names(gone)], stream.delete(gone)]
  },
  (random, key, stream) => {
    const length = random.below(500)
    return [['xtrim', key, 'maxlen', length], stream.trim(length)]
  },
  (random, key, stream) => {
    const id = stream.last - random.below(300)
    return [['xtrim', key, 'minid', Math.max(0, id)], stream.trimBelow(id)]
  },
]

const READS: readonly Step[] = [
  (_random, key, stream) => [['xlen', key], stream.entries.length],
  (_random, key, stream) => [['xrange', key, '-', '+'], stream.range(0, Infinity)],
  (random, key, stream) => {
    const [first, count] = [random.below(stream.last + 2), 1 + random.below(20)]
    return [['xrange', key, first, '+', 'count', count], stream.range(first, Infinity, count)]
  },
  (random, key, stream) => {
    const [last, count] = [random.below(stream.last + 2), 1 + random.below(200)]
    return [['xrevrange', key, last, '-', 'count', count], stream.reverse(0, last, count)]
  },
  (random, key, stream) => {
    const after = random.below(stream.last + 2)
    const found = stream.range(after + 1, Infinity) as Plain[]
    return [['xread', 'streams', key, `${after}-0`], found.length === 0 ? null : [[key, found]]]
  },
]

const OF_GROUPS: readonly Step[] = [
  (random, key, stream) => {
    const [group, consumer, count] = [random.pick(GROUPS), random.pick(CONSUMERS), 1 + random.below(300)]
    const given = stream.read(group, consumer, count)
    const command = ['xreadgroup', 'group', group, consumer, 'count', count, 'streams', key, '>']
    return [command, given === null ? null : [[key, given]]]
  },
  (random, key, stream) => {
    const [group, list] = [random.pick(GROUPS), ids(random, stream)]
    if (list.length === 0) return [['xlen', key], stream.entries.length]
    return [['xack', key, group, ...names(list)], stream.acknowledge(group, list)]
  },
  (random, key, stream) => {
    const [group, consumer, list] = [random.pick(GROUPS), random.pick(CONSUMERS), ids(random, stream)]
    if (list.length === 0) return [['xlen', key], stream.entries.length]
    return [['xclaim', key, group, consumer, 0, ...names(list), 'justid'], stream.claim(group, consumer, list)]
  },
  (random, key, stream) => {
    const [group, consumer] = [random.pick(GROUPS), random.pick(CONSUMERS)]
    return [['xgroup', 'delconsumer', key, group, consumer], stream.deleteConsumer(group, consumer)]
  },
  (random, key, stream) => {
    const group = random.pick(GROUPS)
    return [['xpending', key, group], stream.summary(group)]
  },
  (random, key, stream) => {
    const [group, first, count] = [random.pick(GROUPS), random.below(stream.last + 1), 1 + random.below(300)]
    const consumer = random.chance(0.5) ? random.pick(CONSUMERS) : null
    const command = ['xpending', key, group, first, '+', count, ...(consumer === null ? [] : [consumer])]
    return [command, stream.pendingOf(group, consumer, first, count)]
  },
]

export class Streams {
  readonly streams = new Map<string, PlainStream>()

  /** Makes the streams with their groups. */
  constructor(subject: TestEngine) {
    for (const key of KEYS) {
      this.streams.set(key, new PlainStream())
      for (const group of GROUPS) subject.run('xgroup', 'create', key, group, 0, 'mkstream')
    }
  }

  /** A command, and the reply that it must have. */
  next(random: Random): readonly [command: Argument[], reply: Plain] {
    const key = random.pick(KEYS)
    if (random.chance(0.01)) return this.#copy(key)
    // Now and then very many entries come at once.
    const steps = random.pick([ENTRIES, READS, OF_GROUPS, [ENTRIES[0]!]])
    return random.pick(steps)(random, key, this.streams.get(key)!)
  }

  #copy(key: string): readonly [command: Argument[], reply: Plain] {
    const other = KEYS.find((one) => one !== key)!
    this.streams.set(other, this.streams.get(key)!.copy())
    return [['copy', key, other, 'replace'], 1]
  }
}
