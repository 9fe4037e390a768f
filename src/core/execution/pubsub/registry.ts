/**
 * Which sessions of this node are subscribed to a channel, a pattern or a sharded channel. Names are kept by their
 * bytes, as Latin-1.
 */
import {NamesByBucket} from '../../storage/changes/names-by-bucket.ts'
import {SHARD, Subscriptions, hearsWrites, type Kind} from '../session/subscriptions.ts'
import type {Session} from '../session/session.ts'

/** The session's number of subscriptions, counted as in `Subscriptions.count`. */
export function subscriptionCount({subscriptions}: Session, kind: Kind): number {
  return subscriptions?.count(kind) ?? 0
}

/** All subscriptions of one kind. */
export class Registry {
  /** Called when a name gains or loses a subscriber. */
  onChange: (name: string) => void = () => undefined
  /** How many of the names may get the keyspace notification of a write. */
  eventNames = 0
  readonly #kind: Kind
  readonly #sessions = new Map<string, Set<Session>>()

  constructor(kind: Kind) {
    this.#kind = kind
  }

  /** The number of names that have a subscriber. */
  get size(): number {
    return this.#sessions.size
  }

  names(): Iterable<string> {
    return this.#sessions.keys()
  }

  get byName(): ReadonlyMap<string, ReadonlySet<Session>> {
    return this.#sessions
  }

  of(name: string): ReadonlySet<Session> | undefined {
    return this.#sessions.get(name)
  }

  add(session: Session, name: string): void {
    session.subscriptions ??= new Subscriptions()
    session.subscriptions.names[this.#kind].add(name)
    this.onChange(name)
    const sessions = this.#sessions.get(name)
    if (sessions) sessions.add(session)
    else {
      this.#sessions.set(name, new Set([session]))
      if (hearsWrites(this.#kind, name)) this.eventNames++
      this.appeared(name)
    }
  }

  remove(session: Session, name: string): void {
    if (!session.subscriptions?.names[this.#kind].delete(name)) return
    this.onChange(name)
    if (session.subscriptions.isEmpty) session.subscriptions = null
    const sessions = this.#sessions.get(name)
    sessions?.delete(session)
    if (sessions?.size === 0) {
      this.#sessions.delete(name)
      if (hearsWrites(this.#kind, name)) this.eventNames--
      this.vanished(name)
    }
  }

  /** Called when a name gets its first subscriber. */
  protected appeared(_name: string): void {}

  /** Called when a name loses its last subscriber. */
  protected vanished(_name: string): void {}
}

/** Sharded channels, which are also found by their bucket. */
export class ShardRegistry extends Registry {
  readonly #byBucket = new NamesByBucket()

  constructor() {
    super(SHARD)
  }

  /** A copy of the list of this bucket's channels that have a subscriber. */
  namesOf(bucket: number): readonly string[] {
    return this.#byBucket.of(bucket)
  }

  protected override appeared(name: string): void {
    this.#byBucket.add(name)
  }

  protected override vanished(name: string): void {
    this.#byBucket.delete(name)
  }
}
