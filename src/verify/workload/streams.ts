/**
 * Work with streams: clients add entries, follow them, and take them as consumers of groups. A consumer acknowledges
 * most of what it gets and leaves the rest pending, for others to claim. Old entries are trimmed, so that neither the
 * stream nor the checker grows with the run.
 *
 * A stream gets its groups first. If the answer to XGROUP CREATE is lost, the next try takes another name: clients use
 * only groups that are surely there.
 */
import {isOk} from './sender.ts'
import type {Prng} from '../../base/prng.ts'
import type {WorkKey} from './kinds.ts'
import type {Span} from './recorder.ts'
import type {Actor, Sender, Then, What} from './sender.ts'
import type {Reply, Request} from './types.ts'
import type {Values} from './values.ts'

const GROUPS = 2
const WAIT_MS_MAX = 200
/** Entries that a client asks for at once. */
const COUNT_MAX = 3
/** A trim leaves so many of the acknowledged entries. */
const ENTRIES_KEPT = 40
/** More than are ever pending. */
const ALL_PENDING = '1000000'

interface Stream {
  readonly key: string
  readonly groups: string[]
  /** The number of group names used so far, and of XGROUP CREATE requests in flight. */
  named: number
  creating: number
  /** The ids of the latest acknowledged adds, oldest first. */
  readonly ids: string[]
}

/** One client's turn with one group of a stream. */
interface Turn {
  readonly actor: Actor
  readonly stream: Stream
  readonly group: string
  readonly then: Then
}

type Fact = Omit<What, 'rule' | 'key'>
type Asked = Partial<Fact> & Pick<Fact, 'kind'>
type Batch = Pick<Fact, 'upTo'> & {readonly value: readonly string[]}

export class Streams {
  readonly #random: Prng
  readonly #sender: Sender
  readonly #values: Values
  readonly #streams = new Map<string, Stream>()

  constructor(random: Prng, sender: Sender, values: Values) {
    this.#random = random
    this.#sender = sender
    this.#values = values
  }

  /** The streams that certainly exist. */
  get stored(): readonly WorkKey[] {
    const made = [...this.#streams.values()].filter(({groups}) => groups.length > 0)
    return made.map(({key, groups}) => ({
      kind: 'stream',
      key,
      read: ['XRANGE', key, '-', '+'],
      alsoRead: [['XINFO', 'GROUPS', key], ...groups.map((group) => ['XPENDING', key, group])],
    }))
  }

  /** Reads all entries, and the pending entries of each group. */
  read(actor: Actor, key: string, then: Then): void {
    const groups = [...this.#streamOf(key).groups]
    const requests = [
      ['XRANGE', key, '-', '+'],
      ...groups.map((group) => ['XPENDING', key, group, '-', '+', ALL_PENDING]),
    ]
    this.#sender.run(actor, 'stream', key, requests, then, (span, [entries, ...pending]) => {
      this.#note(key, {kind: 'read', value: this.#itemsOf(entries)}, span)
      for (const [i, rows] of pending.entries()) {
        const value = listOf(rows).map((row) => listOf(row).slice(0, 2).map(String).join('='))
        this.#note(key, {kind: 'pending', group: groups[i]!, value}, span)
      }
    })
  }

  work(actor: Actor, key: string, then: Then): void {
    const stream = this.#streamOf(key)
    const {groups, creating, ids} = stream
    if (groups.length + creating < GROUPS) return this.#createGroup(actor, stream, then)
    if (groups.length === 0) return this.read(actor, key, then)
    const turn = {actor, stream, group: groups[this.#random.below(groups.length)]!, then}
    const choice = this.#random.below(20)
    if (choice < 7 || ids.length === 0) return this.#add(turn)
    if (choice < 14) return this.#deliver(turn)
    if (choice < 16) return this.#follow(turn)
    if (choice < 17) return this.#claimOne(turn)
    if (choice < 19) return this.#claimOldest(turn)
    this.#send(turn, ['XTRIM', key, 'MINID', ids[0]!], {kind: 'trim', id: ids[0]!}, () => ({}))
  }

  #createGroup(actor: Actor, stream: Stream, then: Then): void {
    const {key} = stream
    const group = `g${++stream.named}`
    stream.creating++
    this.#sender.run(actor, 'stream', key, [['XGROUP', 'CREATE', key, group, '0', 'MKSTREAM']], then, (span) => {
      stream.creating--
      if (isOk(span)) stream.groups.push(group)
    })
  }

  #add(turn: Turn): void {
    const {key, ids} = turn.stream
    const value = this.#values.next()
    this.#send(turn, ['XADD', key, '*', 'value', this.#values.stored(value)], {kind: 'add', value}, (reply) => {
      const id = String(reply)
      if (ids.push(id) > ENTRIES_KEPT) ids.shift()
      return {id}
    })
  }

  /** Reads the entries after a recent one, without a group. */
  #follow(turn: Turn): void {
    const after = this.#recentId(turn.stream)
    const count = this.#count()
    const request = ['XREAD', 'COUNT', String(count), ...this.#sometimesBlock(), 'STREAMS', turn.stream.key, after]
    this.#send(turn, request, {kind: 'read', after}, (reply) => this.#batchOf(reply, count))
  }

  #deliver(turn: Turn): void {
    const {actor, stream, group} = turn
    const count = this.#count()
    const options = ['COUNT', String(count), ...this.#sometimesBlock()]
    const request = ['XREADGROUP', 'GROUP', group, String(actor.id), ...options, 'STREAMS', stream.key, '>']
    this.#consume(turn, request, {kind: 'deliver', group}, (reply) => this.#batchOf(reply, count))
  }

  /** The entry may be new, pending or acknowledged. */
  #claimOne(turn: Turn): void {
    const {actor, stream, group} = turn
    const id = this.#recentId(stream)
    const request = ['XCLAIM', stream.key, group, String(actor.id), '0', id]
    this.#consume(turn, request, {kind: 'claim', group, id}, (reply) => ({value: this.#itemsOf(reply)}))
  }

  #claimOldest(turn: Turn): void {
    const {actor, stream, group} = turn
    const request = ['XAUTOCLAIM', stream.key, group, String(actor.id), '0', '0-0', 'COUNT', String(COUNT_MAX)]
    this.#consume(turn, request, {kind: 'claim', group}, (reply) => {
      const [cursor, entries] = listOf(reply)
      const value = this.#itemsOf(entries)
      return cursor === '0-0' ? {value} : {value, upTo: idOf(value.at(-1) ?? '0-0')}
    })
  }

  /** Gets entries, and acknowledges most of them. */
  #consume(turn: Turn, request: Request, asked: Asked, told: (reply: Reply) => Batch): void {
    let ids: readonly string[] = []
    const then: Then = (isAnswered) => (isAnswered ? this.#acknowledge(turn, ids) : turn.then(false))
    this.#send({...turn, then}, request, asked, (reply) => {
      const batch = told(reply)
      ids = batch.value.map(idOf).filter(() => this.#random.below(4) > 0)
      return batch
    })
  }

  /** Acknowledges entries one by one, because the reply to XACK of several does not show which were pending. */
  #acknowledge(turn: Turn, [id, ...rest]: readonly string[]): void {
    if (id === undefined) return turn.then(true)
    const {stream, group} = turn
    const then: Then = (isAnswered) => (isAnswered ? this.#acknowledge(turn, rest) : turn.then(false))
    this.#send({...turn, then}, ['XACK', stream.key, group, id], {kind: 'ack', group, id}, (reply) => ({
      value: Number(reply),
    }))
  }

  /** Sends the request and records `asked`. If there is a reply, it adds the fields that `told` extracts from it. */
  #send(
    {actor, stream: {key}, then}: Turn,
    request: Request,
    asked: Asked,
    told: (reply: Reply) => Partial<Fact>,
  ): void {
    this.#sender.run(actor, 'stream', key, [request], then, (span, [reply = null]) => {
      this.#note(key, {value: null, ...asked, ...(isOk(span) && told(reply))}, span)
    })
  }

  #note(key: string, fact: Fact, span: Span): void {
    this.#sender.take({rule: 'stream', key, ...fact}, span)
  }

  /** Parses a reply to XREAD or XREADGROUP. Fewer than `count` entries prove that there were no more. */
  #batchOf(reply: Reply, count: number): Batch {
    const value = this.#itemsOf(listOf(listOf(reply)[0])[1])
    return value.length < count ? {value} : {value, upTo: idOf(value.at(-1)!)}
  }

  #itemsOf(entries: Reply | undefined): string[] {
    return listOf(entries).map((entry) => {
      const [id, fields] = listOf(entry)
      return `${String(id)}=${this.#values.nameOf(String(listOf(fields)[1]))}`
    })
  }

  #recentId({ids}: Stream): string {
    return ids.at(-this.#count()) ?? ids[0]!
  }

  #count(): number {
    return 1 + this.#random.below(COUNT_MAX)
  }

  #sometimesBlock(): string[] {
    return this.#random.below(2) === 0 ? ['BLOCK', String(1 + this.#random.below(WAIT_MS_MAX))] : []
  }

  #streamOf(key: string): Stream {
    return this.#streams.getOrInsert(key, {key, groups: [], named: 0, creating: 0, ids: []})
  }
}

function listOf(reply: Reply | undefined): readonly Reply[] {
  return Array.isArray(reply) ? (reply as readonly Reply[]) : []
}

function idOf(item: string): string {
  return item.split('=', 1)[0]!
}
