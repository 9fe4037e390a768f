/**
 * Publish and subscribe. A message reaches the current subscribers at most once, and is not stored.
 *
 *   PUBLISH  -> subscribers here -> relay.ts -> every other node that serves clients -> subscribers there
 *   SPUBLISH -> subscribers here: both sides ask the master of the channel's bucket
 *
 * When a bucket gets another master, its sharded channels move with it. Subscribers get `sunsubscribe` and subscribe again at the new master. They may miss
 * messages until then, as in Redis.
 *
 * The standalone port has sharded channels of its own, which belong to no bucket and are relayed as the others are.
 */
import {matchesGlob} from '../../../base/glob.ts'
import {CHANNEL, PATTERN, SHARD} from './subscriptions.ts'
import {NO_DATABASE} from '../database/indexes.ts'
import {Registry, ShardRegistry, subscriptionCount} from './registry.ts'
import type {Kind} from './subscriptions.ts'
import type {Host} from '../host.ts'
import type {Session} from '../session.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'

const SUBSCRIBED = ['subscribe', 'psubscribe', 'ssubscribe'] as const
const UNSUBSCRIBED = ['unsubscribe', 'punsubscribe', 'sunsubscribe'] as const

/** Whom a message is for. The last stays on its node. */
export const TO_ALL = 0
export const TO_STANDALONE = 1
export const TO_STANDALONE_SHARD = 2
export const TO_CLUSTER_PORT = 3

/** Passes messages on to other nodes. */
export interface Relay {
  publish(channel: Buffer, message: Buffer, audience: number): void
}

/** About what a held message takes beside its bytes. */
const HELD_BYTES = 200

/** The messages of a script that has not ended. */
export class UncommittedMessages {
  sends: (() => void)[] = []
  bytes = 0
}

export class PubSub {
  readonly channels = new Registry(CHANNEL)
  readonly patterns = new Registry(PATTERN)
  readonly shardChannels = new ShardRegistry()
  readonly standaloneShards = new Registry(SHARD)
  /** Messages that were published on this node. */
  publishedCount = 0
  /** Null: there are no other nodes. */
  relay: Relay | null = null
  readonly #host: Pick<Host, 'push'>
  #copied: {readonly of: Buffer; readonly channel: Buffer; readonly message: Buffer} | null = null
  readonly #ofShortScripts = new UncommittedMessages()
  /** Null: messages leave at once. */
  #held: UncommittedMessages | null = null

  constructor(host: Pick<Host, 'push'>) {
    this.#host = host
  }

  registry(kind: Kind, session: Session): Registry {
    if (kind === SHARD && session.database !== NO_DATABASE) return this.standaloneShards
    return kind === CHANNEL ? this.channels : kind === PATTERN ? this.patterns : this.shardChannels
  }

  /** Subscribes the session and says so in `out`. */
  subscribe(session: Session, kind: Kind, name: string, out: ReplyWriter): void {
    this.registry(kind, session).add(session, name)
    confirm(out, SUBSCRIBED[kind], name, subscriptionCount(session, kind))
  }

  unsubscribe(session: Session, kind: Kind, name: string, out: ReplyWriter): void {
    this.registry(kind, session).remove(session, name)
    confirm(out, UNSUBSCRIBED[kind], name, subscriptionCount(session, kind))
  }

  /** Ends all subscriptions of this kind; who has none is told that, too. */
  unsubscribeAll(session: Session, kind: Kind, out: ReplyWriter): void {
    const names = [...(session.subscriptions?.names[kind] ?? [])]
    for (const name of names) this.unsubscribe(session, kind, name, out)
    if (names.length === 0) confirm(out, UNSUBSCRIBED[kind], null, subscriptionCount(session, kind))
  }

  /** Ends all subscriptions without a word: the session is gone, or begins again. */
  forget(session: Session): void {
    if (session.subscriptions === null) return
    for (const [kind, names] of session.subscriptions.names.entries()) {
      for (const name of [...names]) this.registry(kind as Kind, session).remove(session, name)
    }
  }

  /** Messages wait in `held` from now until `release`: a script that is killed must not have told anybody of its work. Null: its step is over. */
  hold(held: UncommittedMessages | null = this.#ofShortScripts): void {
    this.#held = held
  }

  release(isKept: boolean): void {
    const held = this.#held!
    this.#held = null
    if (held.sends.length === 0) return
    if (isKept) for (const send of held.sends) send()
    held.sends = []
    held.bytes = 0
    this.#copied = null
  }

  /** Returns how many subscribers of this node received it. */
  publish(channel: Buffer, message: Buffer, audience = TO_ALL): number {
    this.publishedCount++
    const relay = audience === TO_CLUSTER_PORT ? null : this.relay
    if (this.#held === null) relay?.publish(channel, message, audience)
    else if (relay) this.#later(channel, message, (...copies) => relay.publish(...copies, audience))
    return this.deliver(channel, message, audience)
  }

  /** For subscribers of this node; returns how many received it, one with several patterns counted as often. */
  deliver(channel: Buffer, message: Buffer, audience = TO_ALL): number {
    let receivers = 0
    this.#copied = null
    if (audience === TO_STANDALONE_SHARD) return this.deliverSharded(channel, message, this.standaloneShards)
    for (const session of this.channels.of(channel.toString('latin1')) ?? []) {
      if (!isAmong(session, audience)) continue
      this.#send(session, ['message'], channel, message)
      receivers++
    }
    for (const [pattern, sessions] of this.patterns.byName) {
      if (!matchesGlob(Buffer.from(pattern, 'latin1'), channel)) continue
      for (const session of sessions) {
        if (!isAmong(session, audience)) continue
        this.#send(session, ['pmessage', pattern], channel, message)
        receivers++
      }
    }
    return receivers
  }

  deliverSharded(channel: Buffer, message: Buffer, registry: Registry = this.shardChannels): number {
    const sessions = registry.of(channel.toString('latin1'))
    for (const session of sessions ?? []) this.#send(session, ['smessage'], channel, message)
    return sessions?.size ?? 0
  }

  #later(channel: Buffer, message: Buffer, send: (channel: Buffer, message: Buffer) => void): void {
    // One copy for all its receivers.
    if (this.#copied?.of !== message)
      this.#copied = {of: message, channel: Buffer.from(channel), message: Buffer.from(message)}
    const copied = this.#copied
    this.#held!.sends.push(() => send(copied.channel, copied.message))
    this.#held!.bytes += HELD_BYTES + channel.length + message.length
  }

  #send(session: Session, head: readonly string[], channel: Buffer, message: Buffer): void {
    if (this.#held !== null) return this.#later(channel, message, (...copies) => this.#send(session, head, ...copies))
    this.#host.push(session, (out) => {
      out.push(head.length + 2)
      for (const text of head) out.bulkBuffer(Buffer.from(text, 'latin1'))
      out.bulkBuffer(channel)
      out.bulkBuffer(message)
    })
  }

  /** The bucket has another master, or none: its sharded channels end here. */
  bucketLeft(bucket: number): void {
    if (this.shardChannels.size === 0) return
    for (const name of this.shardChannels.namesOf(bucket)) {
      for (const session of [...(this.shardChannels.of(name) ?? [])]) {
        this.#host.push(session, (out) => this.unsubscribe(session, SHARD, name, out))
      }
    }
  }
}

function isAmong({database}: Session, audience: number): boolean {
  return audience === TO_ALL || (audience === TO_CLUSTER_PORT) === (database === NO_DATABASE)
}

function confirm(out: ReplyWriter, word: string, name: string | null, count: number): void {
  out.push(3)
  out.bulkString(word)
  if (name === null) out.null()
  else out.bulkBuffer(Buffer.from(name, 'latin1'))
  out.integer(count)
}
