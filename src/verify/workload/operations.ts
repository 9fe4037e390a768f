/**
 * One operation of one client: its request, and what its replies mean to the checker. workload.ts schedules the
 * operations. Nothing is ever sent twice.
 */
import {ClockWatch} from '../../base/clock-watch.ts'
import {FIELDS} from './kinds.ts'
import {Queues} from './queues.ts'
import {Documents} from './documents.ts'
import {Scores} from './scores.ts'
import {isOk, Sender} from './sender.ts'
import {Streams} from './streams.ts'
import {compareAndSet, slowIncrement, transfer} from './scripts.ts'
import type {Prng} from '../../base/prng.ts'
import type {Kind, WorkKey} from './kinds.ts'
import type {Begun, Recorder, Span} from './recorder.ts'
import type {Actor, Ended, Then} from './sender.ts'
import type {Clock, Finish, Outcome, Reply, Request} from './types.ts'
import type {LargeValues, Values} from './values.ts'
import {Searches} from './searches.ts'

const TTL_MS_MAX = 1_500
const AMOUNT_MAX = 100

/**
 * Some writes of counters, pairs and transfers take many turns of a node's loop, and so do some values of registers.
 */
export interface LongWork {
  /** One in this many such writes is long. */
  readonly oneIn: number
  /** Rounds of an empty loop in a script, and reads in the middle of a transaction. */
  readonly loops: number
  readonly reads: number
  readonly large: LargeValues
}

export interface OperationsShape {
  readonly long: LongWork | undefined
  /** The number of extra keys in the bucket of each key. */
  readonly ballast: number
  /** The most that a node's clock and the tester's may disagree on when a key expires. */
  readonly ttlSlackMs: () => number
}

export class Operations {
  readonly #clock: Clock
  readonly #random: Prng
  readonly #recorder: Recorder
  readonly #values: Values
  readonly #shape: OperationsShape
  readonly #sender: Sender
  readonly #queues: Queues
  readonly #scores: Scores
  readonly #documents: Documents
  readonly #searches: Searches
  readonly #streams: Streams
  readonly #clockWatch: ClockWatch
  #wasSetBack = false
  /** The expiries that are not recorded yet. Each function records one. */
  readonly #expiries = new Set<(end: number) => void>()
  /** Ledger keys whose write was begun. */
  readonly #written = new Set<string>()

  constructor(
    clock: Clock,
    random: Prng,
    recorder: Recorder,
    values: Values,
    shape: OperationsShape,
    onEnd: (ended: Ended) => void,
  ) {
    this.#clock = clock
    this.#random = random
    this.#recorder = recorder
    this.#values = values
    this.#shape = shape
    this.#sender = new Sender(recorder, onEnd)
    this.#queues = new Queues(random, this.#sender, values)
    this.#scores = new Scores(random, this.#sender)
    this.#documents = new Documents(random, this.#sender)
    this.#searches = new Searches(random, this.#sender)
    this.#streams = new Streams(random, this.#sender, values)
    this.#clockWatch = new ClockWatch(clock.now, clock.wallMs, shape.ttlSlackMs())
  }

  /** This many ms after the last reply, the expiries of all acknowledged writes are recorded. */
  get expiryNotedMs(): number {
    return TTL_MS_MAX + 2 * this.#shape.ttlSlackMs()
  }

  /**
   * Returns the keys that may exist on the servers. A queue's actual keys change, and a stream must be created first.
   */
  stored(keys: readonly WorkKey[]): readonly WorkKey[] {
    const fixed = keys.filter(({kind}) => kind !== 'queue' && kind !== 'stream')
    return [...fixed, ...this.#queues.stored, ...this.#streams.stored]
  }

  /** Ends the history. The remaining expiries are recorded as unknown, so those values may vanish at any time. */
  close(): void {
    for (const expire of this.#expiries) expire(Infinity)
  }

  read(actor: Actor, kind: Kind, key: string, then: Then): void {
    switch (kind) {
      case 'register':
      case 'swap':
      case 'cas':
        return this.#readValue(actor, kind, 'register', key, then)
      case 'ledger':
        return this.#readValue(actor, kind, 'ledger', key, then)
      case 'cell':
        return this.#readValue(actor, kind, 'cell', key, then)
      case 'field':
        return this.#readFields(actor, key, then)
      case 'counter':
        return this.#sender.run(actor, kind, key, [['GET', key]], then, (span, [value]) => {
          this.#sender.take({rule: 'counter', key, kind: 'read', value: isOk(span) ? Number(value ?? 0) : null}, span)
        })
      case 'pair':
        return this.#ofPair(actor, kind, key, transaction(get(`{${key}}a`), get(`{${key}}b`)), then)
      case 'transfer':
        return this.#ofPair(actor, kind, key, [['MGET', `{${key}}a`, `{${key}}b`]], then)
      case 'queue':
        return this.#queues.read(actor, key, then)
      case 'score':
        return this.#scores.read(actor, key, then)
      case 'json':
        return this.#documents.read(actor, key, then)
      case 'search':
        return this.#searches.read(actor, key, then)
      case 'stream':
        return this.#streams.read(actor, key, then)
    }
  }

  write(actor: Actor, kind: Kind, key: string, then: Then): void {
    const name = this.#values.next()
    switch (kind) {
      case 'register':
        return this.#set(actor, kind, key, this.#values.ofAnySize(name), then)
      case 'ledger':
        // A ledger key is never written twice, even if the first write failed.
        if (this.#written.has(key)) return this.read(actor, kind, key, then)
        this.#written.add(key)
        return this.#set(actor, kind, key, name, then)
      case 'field': {
        const field = this.#field()
        const request = ['HSET', key, field, this.#values.stored(name)]
        return this.#sender.run(actor, kind, key, [request], then, (span) => {
          this.#sender.take({rule: 'register', key: `${key}.${field}`, kind: 'write', value: name}, span)
        })
      }
      case 'cell':
        return this.#writeCell(actor, key, name, then)
      case 'counter':
        return this.#increment(actor, key, then)
      case 'pair':
        return this.#writePair(actor, key, then)
      case 'transfer':
        return this.#ofPair(
          actor,
          kind,
          key,
          [transfer(key, 1 + this.#random.below(AMOUNT_MAX), this.#drawLong()?.loops)],
          then,
        )
      case 'swap':
        return actor.client.sendTwice
          ? this.#swapWatched(actor, key, name, then)
          : this.#swapIfEqual(actor, kind, key, name, then)
      case 'cas':
        return this.#swapIfEqual(actor, kind, key, name, then)
      case 'queue':
        return this.#queues.work(actor, key, then)
      case 'score':
        return this.#scores.write(actor, key, name, then)
      case 'json':
        return this.#documents.write(actor, key, name, then)
      case 'search':
        return this.#searches.write(actor, key, name, then)
      case 'stream':
        return this.#streams.work(actor, key, then)
    }
  }

  #increment(actor: Actor, key: string, then: Then): void {
    const long = this.#drawLong()
    this.#sender.run(
      actor,
      'counter',
      key,
      [long ? slowIncrement(key, long.loops) : ['INCR', key]],
      then,
      (span, [result]) => {
        const value = typeof result === 'number' ? result : null
        this.#sender.take({rule: 'counter', key, kind: 'increment', value}, span)
      },
    )
  }

  #writePair(actor: Actor, key: string, then: Then): void {
    const amount = String(1 + this.#random.below(AMOUNT_MAX))
    const reads = Array.from({length: this.#drawLong()?.reads ?? 0}, () => get(`{${key}}a`))
    const requests = transaction(['DECRBY', `{${key}}a`, amount], ...reads, ['INCRBY', `{${key}}b`, amount])
    this.#ofPair(actor, 'pair', key, requests, then)
  }

  /** Decides whether the next write is long. Returns undefined if it is not. */
  #drawLong(): LongWork | undefined {
    const {long} = this.#shape
    return long && this.#random.below(long.oneIn) === 0 ? long : undefined
  }

  #set(actor: Actor, kind: 'register' | 'ledger', key: string, name: string, then: Then): void {
    this.#sender.run(actor, kind, key, [['SET', key, this.#values.stored(name)]], then, (span) => {
      this.#sender.take({rule: kind, key, kind: 'write', value: name}, span)
    })
  }

  #readValue(actor: Actor, kind: Kind, rule: 'register' | 'ledger' | 'cell', key: string, then: Then): void {
    this.#sender.run(actor, kind, key, [get(key)], then, (span, [value]) => {
      this.#sender.take({rule, key, kind: 'read', value: this.#nameOf(value)}, span)
    })
  }

  /** One field, or all of them: each is a read of a register. */
  #readFields(actor: Actor, key: string, then: Then): void {
    const field = this.#field()
    const isWhole = this.#random.below(2) === 0
    const request = isWhole ? ['HGETALL', key] : ['HGET', key, field]
    const take = (name: string, value: string | null, span: Span): void =>
      this.#sender.take({rule: 'register', key: `${key}.${name}`, kind: 'read', value}, span)
    this.#sender.run(actor, 'field', key, [request], then, (span, [reply]) => {
      if (!isWhole || !isOk(span)) return take(field, this.#nameOf(reply), span)
      const pairs = (reply ?? []) as readonly string[]
      for (const name of FIELDS) {
        const at = pairs.indexOf(name)
        take(name, at < 0 ? null : this.#nameOf(pairs[at + 1]), span)
      }
    })
  }

  #writeCell(actor: Actor, key: string, value: string, then: Then): void {
    const choice = this.#random.below(3)
    if (choice === 0) {
      return this.#sender.run(actor, 'cell', key, [['DEL', key, ...this.#someBallast(key)]], then, (span) => {
        this.#sender.take({rule: 'cell', key, kind: 'delete', value: null}, span)
      })
    }
    const isMortal = choice === 1
    const ttl = 1 + this.#random.below(TTL_MS_MAX)
    const stored = this.#values.stored(value)
    const request = isMortal ? ['SET', key, stored, 'PX', String(ttl)] : ['SET', key, stored]
    const dueFrom = isMortal ? this.#recorder.mark(ttl - this.#shape.ttlSlackMs()) : () => 0
    this.#sender.run(actor, 'cell', key, [request], then, (span) => {
      this.#sender.take({rule: 'cell', key, kind: 'write', value}, span)
      if (isMortal && !span.hasFailed) this.#expire(key, value, ttl, span, dueFrom)
    })
  }

  /**
   * Records a value's expiry, which happens after its write and at most one TTL after the reply. Once the wall clock
   * was set back there is no upper bound, because a key lives on unless its master has already seen it expire.
   */
  #expire(key: string, value: string, ttl: number, span: Span, dueFrom: () => number): void {
    const recorder = this.#recorder
    recorder.hold(span.start)
    const expire = (end: number): void => {
      if (!this.#expiries.delete(expire)) return
      // With a very short TTL, the value may expire before the reply arrives.
      const start = Math.max(span.start, dueFrom())
      recorder.take({rule: 'cell', key, kind: 'expire', value, start, end, hasFailed: false})
      recorder.letGo(span.start)
    }
    this.#expiries.add(expire)
    if (span.end === Infinity) return expire(Infinity)
    this.#clock.after(ttl + this.#shape.ttlSlackMs(), () => {
      if (this.#clockWatch.look() < 0) this.#wasSetBack = true
      expire(this.#wasSetBack ? Infinity : recorder.stamp())
    })
  }

  /**
   * Picks a ballast key to delete with the cell. It is never written again, so a copy that missed the DEL stays
   * different.
   */
  #someBallast(key: string): string[] {
    const {ballast} = this.#shape
    return ballast > 0 ? [`{${key}}${this.#random.below(ballast)}`] : []
  }

  /** The last reply has both balances. */
  #ofPair(actor: Actor, kind: Kind, key: string, requests: readonly Request[], then: Then): void {
    this.#sender.run(actor, kind, key, requests, then, (span, replies) => {
      const results = replies.at(-1)
      const value =
        isOk(span) && Array.isArray(results) ? ([results[0], results.at(-1)].map(Number) as [number, number]) : null
      this.#sender.take({rule: 'pair', key, kind: 'read', value}, span)
    })
  }

  /**
   * WATCH and GET, then MULTI, SET, EXEC on the same connection. The value that was found must still be there when EXEC
   * happens, so the swap begins with the second round; the first is a read of its own.
   */
  #swapWatched({id, client}: Actor, key: string, name: string, then: Then): void {
    const reading = this.#recorder.begin(id)
    let swapping: Begun | null = null
    let expected: string | null = null
    const next = ([, found]: readonly Reply[]): readonly Request[] => {
      expected = this.#nameOf(found)
      this.#sender.finish({kind: 'swap', key, isRead: true}, reading, 'ok', undefined, (span) => {
        this.#sender.take({rule: 'register', key, kind: 'read', value: expected}, span)
      })
      swapping = this.#recorder.begin(id)
      return [['MULTI'], ['SET', key, this.#values.stored(name)], ['EXEC']]
    }
    const finish: Finish = (outcome, replies, node) => {
      if (!swapping) {
        this.#sender.finish({kind: 'swap', key, isRead: true}, reading, outcome, node, (span) => {
          this.#sender.take({rule: 'register', key, kind: 'read', value: null}, span)
        })
        return then(false)
      }
      // A nil reply to EXEC means that another client wrote first, and nothing was applied.
      this.#swapped({kind: 'swap', key, name, expected}, swapping, outcome, replies.at(-1), node)
      then(outcome === 'ok')
    }
    client.sendTwice!(key, [['WATCH', key], get(key)], next, finish)
  }

  /** A swap in two requests that need not share a connection: GET, then a script, or SET IFEQ if the server is kv. */
  #swapIfEqual(actor: Actor, kind: Kind, key: string, name: string, then: Then): void {
    const {id, client} = actor
    let expected: string | null = null
    this.#sender.run(
      actor,
      kind,
      key,
      [get(key)],
      (isRead) => {
        if (!isRead) return then(false)
        const swapping = this.#recorder.begin(id)
        const [old, fresh] = [expected === null ? null : this.#values.stored(expected), this.#values.stored(name)]
        const condition = old === null ? ['NX'] : ['IFEQ', old]
        client.send(
          key,
          [kind === 'cas' ? compareAndSet(key, old, fresh) : ['SET', key, fresh, ...condition]],
          (outcome, replies, node) => {
            this.#swapped({kind, key, name, expected}, swapping, outcome, replies[0], node)
            then(outcome === 'ok')
          },
        )
      },
      (span, [found]) => {
        expected = this.#nameOf(found)
        this.#sender.take({rule: 'register', key, kind: 'read', value: expected}, span)
      },
    )
  }

  /** Records a swap. A nil `reply` means that the key had another value, and nothing was applied. */
  #swapped(
    {kind, key, name, expected}: WorkKey & {readonly name: string; readonly expected: string | null},
    begun: Begun,
    outcome: Outcome,
    reply: Reply | undefined,
    node: string | undefined,
  ): void {
    const isRefused = outcome === 'ok' && reply === null
    const take = (span: Span): void =>
      this.#sender.take({rule: 'register', key, kind: 'swap', value: name, expected}, span)
    this.#sender.finish({kind, key, isRead: false}, begun, isRefused ? 'failed' : outcome, node, take, outcome)
  }

  #field(): string {
    return FIELDS[this.#random.below(FIELDS.length)]!
  }

  #nameOf(reply: Reply | undefined): string | null {
    return typeof reply === 'string' ? this.#values.nameOf(reply) : null
  }
}

function transaction(...commands: Request[]): Request[] {
  return [['MULTI'], ...commands, ['EXEC']]
}

function get(key: string): Request {
  return ['GET', key]
}
