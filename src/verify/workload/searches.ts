/**
 * The search workload. Each key is a hash with a value, in a group of keys of one database. A search for the group
 * counts as a read of all its keys, and one that it does not return counts as absent.
 */
import {databaseOf} from './databases.ts'
import type {Prng} from '../../base/prng.ts'
import type {Actor, Sender, Then} from './sender.ts'
import type {Outcome, Reply} from './types.ts'

const GROUP_KEYS = 5
const SCHEMA = 'SCHEMA group TAG value TEXT vector VECTOR FLAT 6 TYPE INT8 DIM 2 DISTANCE_METRIC L2'.split(' ')
/** No client writes this, so the checker reports it. */
const TWICE = 'returned twice, or miscounted'

/** A key is its kind's prefix and a number. */
const prefixOf = (key: string): string => key.replace(/\d+$/, '')
const indexOf = (key: string): string => `${prefixOf(key)}${databaseOf(key)}`

export class Searches {
  readonly #random: Prng
  readonly #sender: Sender
  /** By key. The first key of a group names it. */
  readonly #groups = new Map<string, string[]>()
  /** By index: the group that takes the next key. */
  readonly #newest = new Map<string, string[]>()
  readonly #indexes = new Map<string, 'asked' | 'made'>()

  constructor(random: Prng, sender: Sender) {
    this.#random = random
    this.#sender = sender
  }

  read(actor: Actor, key: string, then: Then): void {
    const keys = [...this.#groupOf(key)]
    if (this.#indexes.get(indexOf(key)) !== 'made') {
      return this.#sender.run(actor, 'search', key, [['HMGET', key, 'group', 'value']], then, (span, [reply]) => {
        const [group, value = null] = listOf(reply)
        this.#sender.take({rule: 'cell', key, kind: 'read', value: group === keys[0] ? String(value) : null}, span)
      })
    }
    const knn = this.#random.below(2) === 0 ? `=>[KNN ${2 * GROUP_KEYS} @vector $near]` : ''
    const options = ['PARAMS', '4', 'group', keys[0]!, 'near', 'aa', 'RETURN', '1', 'value', 'DIALECT', '2']
    this.#sender.run(
      actor,
      'search',
      key,
      [['FT.SEARCH', indexOf(key), `@group:{$group}${knn}`, ...options]],
      then,
      (span, [reply]) => {
        for (const one of keys)
          this.#sender.take({rule: 'cell', key: one, kind: 'read', value: valueIn(listOf(reply), one)}, span)
      },
    )
  }

  write(actor: Actor, key: string, name: string, then: Then): void {
    if (!this.#indexes.has(indexOf(key))) return this.#makeIndex(actor, key, then)
    const hidings = [
      ['DEL', key],
      ['HSET', key, 'group', 'none'],
      ['HDEL', key, 'group'],
    ]
    const hiding = hidings[this.#random.below(4 * hidings.length)]
    const request = hiding ?? [
      'HSET',
      key,
      'group',
      this.#groupOf(key)[0]!,
      'value',
      name,
      'vector',
      name.slice(-2).padEnd(2),
    ]
    this.#sender.run(actor, 'search', key, [request], then, (span) => {
      this.#sender.take({rule: 'cell', key, kind: hiding ? 'delete' : 'write', value: hiding ? null : name}, span)
    })
  }

  /** One client at a time, and only if the index is missing, because every error counts against the server. */
  #makeIndex({client}: Actor, key: string, then: Then): void {
    const index = indexOf(key)
    const end = (outcome: Outcome): void => {
      if (outcome === 'ok') this.#indexes.set(index, 'made')
      else this.#indexes.delete(index)
      then(outcome === 'ok')
    }
    this.#indexes.set(index, 'asked')
    client.send(key, [['FT._LIST']], (outcome, [names]) => {
      if (outcome !== 'ok' || listOf(names).includes(index)) end(outcome)
      else client.send(key, [['FT.CREATE', index, 'PREFIX', '1', prefixOf(key), ...SCHEMA]], end)
    })
  }

  #groupOf(key: string): string[] {
    const known = this.#groups.get(key)
    if (known) return known
    const newest = this.#newest.get(indexOf(key))
    const group = newest && newest.length < GROUP_KEYS ? newest : []
    group.push(key)
    this.#groups.set(key, group)
    this.#newest.set(indexOf(key), group)
    return group
  }
}

function listOf(reply: Reply | undefined): readonly Reply[] {
  return Array.isArray(reply) ? (reply as readonly Reply[]) : []
}

function valueIn(reply: readonly Reply[], key: string): string | null {
  const at = reply.indexOf(key)
  if (at !== reply.lastIndexOf(key) || (reply.length > 0 && reply[0] !== (reply.length - 1) / 2)) return TWICE
  return at < 0 ? null : String(listOf(reply[at + 1])[1])
}
