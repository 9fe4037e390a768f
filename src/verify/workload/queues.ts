/**
 * The queue workload. Clients push jobs into lists, sets and sorted sets, and take them, blocking or not. A client may
 * also move a job into its own list, and remove it from there when it is done.
 *
 * A take whose reply was lost could excuse any job that goes missing later. So its queue is retired and replaced by a
 * new one. `stored` lists all queues that may hold jobs. Old retired queues are read once more and deleted, so that
 * neither the database nor the checker grows with the run.
 */
import {dialectOf, valuesOf} from './dialects.ts'
import {isOk} from './sender.ts'
import type {WorkKey} from './kinds.ts'
import type {Prng} from '../../base/prng.ts'
import type {Dialect, End} from './dialects.ts'
import type {Span} from './recorder.ts'
import type {Actor, Sender, Then, What} from './sender.ts'
import type {Outcome, Reply, Request} from './types.ts'
import type {Values} from './values.ts'

export const WAIT_MS_MAX = 300
/** The most jobs that one request takes or pushes. */
const COUNT_MAX = 3
/** This many retired queues are kept, so that their jobs must survive several minutes of faults. */
const RETIRED_KEPT = 200

/** The queue that currently belongs to a key of the workload. */
interface Queue {
  readonly key: string
  readonly dialect: Dialect
  generation: number
  /** Never the key itself, so that `read` can tell the current queue from a retired one. */
  name: string
  /** The job that was pushed last, or '' if there is none. */
  last: string
}

interface Retired {
  readonly name: string
  readonly dialect: Dialect
  /** No operation on the queue began after this stamp. */
  readonly at: number
}

/** A client's own list. It is tracked for as long as it may hold a job. */
interface Own {
  readonly queue: string
  /** The jobs that were moved to the list, and whether each must still be there. */
  readonly jobs: Map<string, boolean>
  /** The answer to a move was lost. */
  mayHoldMore: boolean
  /** True while the client is moving or finishing a job. A read of the list proves nothing then. */
  isBusy: boolean
}

export class Queues {
  readonly #random: Prng
  readonly #sender: Sender
  readonly #values: Values
  readonly #queues = new Map<string, Queue>()
  /** The queues into which a job may have been pushed, by name. */
  readonly #used = new Map<string, Dialect>()
  readonly #own = new Map<string, Own>()
  /** The oldest first. */
  readonly #retired: Retired[] = []

  constructor(random: Prng, sender: Sender, values: Values) {
    this.#random = random
    this.#sender = sender
    this.#values = values
  }

  /** Keys that may hold something. */
  get stored(): readonly WorkKey[] {
    const queues = [...this.#used].map(([key, dialect]) => ({kind: 'queue', key, read: dialect.read(key)}) as const)
    return [...queues, ...[...this.#own.keys()].map((key) => ({kind: 'queue', key, read: readList(key)}) as const)]
  }

  /** Reads a whole queue. `key` is a key of the workload, or one from `stored`. */
  read(actor: Actor, key: string, then: Then): void {
    const own = this.#own.get(key)
    if (own) return this.#readOwn(actor, key, own, then)
    const {name, dialect} = this.#used.has(key) ? {name: key, dialect: this.#used.get(key)!} : this.#queueOf(key)
    this.#readQueue(actor, name, dialect, then)
  }

  #readQueue(actor: Actor, name: string, dialect: Dialect, then: Then): void {
    this.#sender.run(actor, 'queue', name, [dialect.read(name)], then, (span, [reply]) => {
      this.#note(name, {kind: 'read', value: dialect.order(this.#namesOf(reply))}, span)
    })
  }

  #readOwn(actor: Actor, name: string, own: Own, then: Then): void {
    if (own.isBusy) return then(true)
    this.#sender.run(actor, 'queue', name, [readList(name)], then, (span, [reply]) => {
      if (!isOk(span) || own.isBusy) return
      const found = new Set(this.#namesOf(reply))
      for (const value of found) {
        if (!own.jobs.has(value)) this.#note(own.queue, {kind: 'keep', value}, span)
        own.jobs.set(value, true)
      }
      for (const [value, mustBeThere] of own.jobs) {
        if (mustBeThere && !found.has(value)) this.#note(own.queue, {kind: 'miss', value}, span)
      }
    })
  }

  /** Pushes, takes or looks for a job. */
  work(actor: Actor, key: string, then: Then): void {
    if (this.#hasOneToDelete()) return this.#delete(actor, this.#retired.shift()!, then)
    const queue = this.#queueOf(key)
    const {dialect} = queue
    const choice = this.#random.below(13)
    const takeAt = dialect.takeAt ?? (this.#random.below(2) === 0 ? 'LEFT' : 'RIGHT')
    if (choice < 5) return this.#push(actor, queue, takeAt, then)
    if (choice < 6 && queue.last !== '') return this.#one(actor, queue, then)
    if (choice < 8) return this.#pop(actor, queue, takeAt, 1, then)
    if (choice < 9) return this.#pop(actor, queue, takeAt, 1 + this.#random.below(COUNT_MAX), then)
    if (choice < 11 && dialect.isList) return this.#move(actor, queue, takeAt, choice === 9, then)
    if (dialect.wait) return this.#waitFor(actor, queue, takeAt, then)
    return this.#pop(actor, queue, takeAt, 1, then)
  }

  /**
   * True if the oldest retired queue can be deleted. No operation on it may be in flight, because that would miss the
   * deleted jobs.
   */
  #hasOneToDelete(): boolean {
    if (this.#retired.length <= RETIRED_KEPT) return false
    const {name, at} = this.#retired[0]!
    return at < this.#sender.recorder.floor && !this.#ownListsOf(name).some(([, {isBusy}]) => isBusy)
  }

  /**
   * Reads the queue and the clients' lists of its jobs, and deletes them. If a read fails, a later client tries again.
   */
  #delete(actor: Actor, retired: Retired, then: Then): void {
    const {name, dialect} = retired
    const lists = this.#ownListsOf(name)
    const keys = [name, ...lists.map(([key]) => key)]
    const next = (isRead: boolean): void => {
      if (!isRead) {
        this.#retired.push(retired)
        return then(false)
      }
      const list = lists.pop()
      if (list) return this.#readOwn(actor, ...list, next)
      this.#used.delete(name)
      for (const key of keys) this.#own.delete(key)
      this.#sender.run(actor, 'queue', name, [['DEL', ...keys]], then, (span) => {
        this.#note(name, {kind: 'delete', value: null}, span)
      })
    }
    this.#readQueue(actor, name, dialect, next)
  }

  #ownListsOf(name: string): [string, Own][] {
    return [...this.#own].filter(([, {queue}]) => queue === name)
  }

  #push(actor: Actor, queue: Queue, takeAt: End, then: Then): void {
    const {name, dialect} = queue
    const values = Array.from({length: this.#random.below(4) === 0 ? COUNT_MAX : 1}, () => this.#values.next())
    const stored = values.map((value) => this.#values.stored(value))
    this.#sender.run(actor, 'queue', name, [dialect.push(name, stored, takeAt)], then, (span) => {
      if (!span.hasFailed) this.#used.set(name, dialect)
      const {isInOrder} = dialect
      for (const value of values) this.#note(name, {kind: 'push', value, isInOrder}, span)
      queue.last = values[0]!
      this.#look(queue, name, span)
    })
  }

  /** Looks for the job that was pushed last. In an unordered queue, it sometimes removes that job instead. */
  #one(actor: Actor, queue: Queue, then: Then): void {
    const {name, dialect, last: value} = queue
    const stored = this.#values.stored(value)
    if (dialect.isInOrder || this.#random.below(2) === 0) {
      return this.#sender.run(actor, 'queue', name, [dialect.has(name, stored)], then, (span, [reply]) => {
        if (isOk(span)) this.#note(name, {kind: dialect.isThere(reply) ? 'see' : 'gone', value}, span)
      })
    }
    this.#sender.run(actor, 'queue', name, [dialect.remove(name, stored)], then, (span, [reply]) => {
      if (isOk(span) && reply === 0) this.#note(name, {kind: 'gone', value}, span)
      else this.#taken(queue, name, span, reply === 1 ? [value] : [], 1)
    })
  }

  #pop(actor: Actor, queue: Queue, takeAt: End, count: number, then: Then): void {
    const {name, dialect} = queue
    this.#sender.run(actor, 'queue', name, [dialect.take(name, count, takeAt)], then, (span, [reply]) => {
      this.#taken(queue, name, span, this.#namesOf(reply), count)
    })
  }

  /** Waits for a job; some clients leave before one comes. */
  #waitFor(actor: Actor, queue: Queue, takeAt: End, then: Then): void {
    const {name, dialect} = queue
    const {client} = actor
    const {recorder} = this.#sender
    const waitMs = 1 + this.#random.below(WAIT_MS_MAX)
    const begun = recorder.begin(actor.id)
    const finish = (
      outcome: Outcome,
      replies: readonly Reply[],
      node?: string,
      answered = outcome,
      goneAt?: number,
    ): void => {
      const what = {kind: 'queue', key: name, isRead: false, isWait: true} as const
      const take = (span: Span): void => {
        // The reply has the key first, and then the job.
        const found = Array.isArray(replies[0]) ? replies[0].slice(1) : null
        this.#taken(queue, name, span, this.#namesOf(found), 1, goneAt)
      }
      this.#sender.finish(what, begun, outcome, node, take, answered)
      then(answered === 'ok')
    }
    if (!client.leave || this.#random.below(3) > 0) {
      return client.send(name, [dialect.wait!(name, String(waitMs / 1000), takeAt)], finish)
    }
    client.leave(name, dialect.wait!(name, '0', takeAt), waitMs, (outcome, replies, node) => {
      if (outcome === 'gone') finish('unknown', [], node, 'ok', recorder.stamp())
      else if (outcome === 'unblocked') finish('failed', [], node, 'ok')
      else finish(outcome, replies, node)
    })
  }

  /** Moves a job into the client's own list, and then removes it from there, as a worker that has finished it. */
  #move(actor: Actor, queue: Queue, takeAt: End, waits: boolean, then: Then): void {
    const {name} = queue
    const ownName = `${name}-c${actor.id}`
    const own = this.#ownOf(ownName, name)
    own.isBusy = true
    const words = [name, ownName, takeAt, 'RIGHT']
    const waitMs = 1 + this.#random.below(WAIT_MS_MAX)
    const request = waits ? ['BLMOVE', ...words, String(waitMs / 1000)] : ['LMOVE', ...words]
    const begun = this.#sender.recorder.begin(actor.id)
    actor.client.send(name, [request], (outcome, replies, node) => {
      const values = this.#namesOf(replies[0])
      const what = {kind: 'queue', key: name, isRead: false, isWait: waits} as const
      this.#sender.finish(what, begun, outcome, node, (span) => this.#taken(queue, name, span, values, 1))
      if (outcome === 'unknown') own.mayHoldMore = true
      if (values.length > 0) return this.#done(actor, ownName, own, values[0]!, then)
      this.#release(ownName, own)
      then(outcome === 'ok')
    })
  }

  #done(actor: Actor, name: string, own: Own, value: string, then: Then): void {
    own.jobs.set(value, true)
    const request = ['LREM', name, '1', this.#values.stored(value)]
    this.#sender.run(actor, 'queue', own.queue, [request], then, (span, [reply]) => {
      if (isOk(span)) {
        own.jobs.delete(value)
        if (reply !== 1) this.#note(own.queue, {kind: 'miss', value}, span)
      } else if (!span.hasFailed) own.jobs.set(value, false)
      this.#release(name, own)
    })
  }

  #ownOf(name: string, queue: string): Own {
    const known = this.#own.get(name)
    if (known) return known
    const own = {queue, jobs: new Map<string, boolean>(), mayHoldMore: false, isBusy: false}
    this.#own.set(name, own)
    return own
  }

  #release(name: string, own: Own): void {
    own.isBusy = false
    if (own.jobs.size === 0 && !own.mayHoldMore) this.#own.delete(name)
  }

  /** Records the result of a request that takes up to `count` jobs. */
  #taken(queue: Queue, name: string, span: Span, values: readonly string[], count: number, goneAt?: number): void {
    const take = (value: string | null): void =>
      this.#note(name, {kind: 'take', value, ...(goneAt !== undefined && {goneAt})}, span)
    for (const value of values) take(value)
    // A short reply proves that the queue was empty, which is one take of null. A lost reply is `count` unknown takes.
    const isLost = span.end === Infinity
    for (let i = values.length; i < (isLost ? count : Math.min(count, values.length + 1)); i++) take(null)
    if (goneAt === undefined) this.#look(queue, name, span)
  }

  /** After a lost reply, retires the queue and gives its key a new one. */
  #look(queue: Queue, name: string, {end}: Span): void {
    if (end !== Infinity || queue.name !== name) return
    this.#retired.push({name, dialect: queue.dialect, at: this.#sender.recorder.lastStamp})
    queue.name = `{${queue.key}}${++queue.generation}`
    queue.last = ''
  }

  #queueOf(key: string): Queue {
    let queue = this.#queues.get(key)
    if (!queue) {
      const dialect = dialectOf(Number(/\d+$/.exec(key)?.[0] ?? 0))
      queue = {key, dialect, generation: 0, name: `{${key}}0`, last: ''}
      this.#queues.set(key, queue)
    }
    return queue
  }

  #note(key: string, what: Omit<What, 'rule' | 'key'>, span: Span): void {
    this.#sender.take({rule: 'queue', key, ...what}, span)
  }

  #namesOf(reply: Reply | undefined): string[] {
    return valuesOf(reply).map((value) => this.#values.nameOf(value))
  }
}

function readList(key: string): Request {
  return ['LRANGE', key, '0', '-1']
}
