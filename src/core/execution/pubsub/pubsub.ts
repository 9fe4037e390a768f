/**
 * Publish and subscribe. A message reaches the current subscribers once, also if its request runs again after a
 * failover. A subscriber that may have missed one is disconnected.
 *
 *   PUBLISH  -> subscribers here -> relay.ts -> every other node that serves clients -> subscribers there
 *   SPUBLISH -> subscribers here: both sides ask the master of the channel's bucket
 *
 * When a bucket gets another master, its sharded channels move with it. Subscribers get `sunsubscribe` and subscribe
 * again at the new master. They may miss messages until then, as in Redis.
 *
 * The standalone port has sharded channels of its own, which belong to no bucket and are relayed as the others are.
 */
import {crc32} from 'node:zlib'
import {matchesGlob} from '../../../base/glob.ts'
import {RecentIds, messageId, type Cursor, type Place} from '../../../protocol/message-ids.ts'
import {INVALIDATIONS_CHANNEL, noticeOf} from '../../../protocol/proxy-talk.ts'
import {TO_ALL, TO_CLUSTER_PORT, TO_CLUSTER_SHARD, TO_STANDALONE, TO_STANDALONE_SHARD} from './message.ts'
import {CHANNEL, PATTERN, SHARD, SUBSCRIBE_COMMANDS} from '../session/subscriptions.ts'
import {NO_DATABASE} from '../command/database-indexes.ts'
import {ARRIVES, LEAVES} from './moving-subscribers.ts'
import {ProxiedSubscribers} from './proxied-subscribers.ts'
import {Registry, ShardRegistry, subscriptionCount} from './registry.ts'
import type {Message} from './message.ts'
import type {MessageSource} from '../session/running-batch.ts'
import type {Kind} from '../session/subscriptions.ts'
import type {Host} from '../host.ts'
import type {Session} from '../session/session.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'

const UNSUBSCRIBED = ['unsubscribe', 'punsubscribe', 'sunsubscribe'] as const

/** Passes messages on to other nodes. */
export interface Relay {
  readonly cursor: Cursor
  /**
   * Queues a copy of the message for the other nodes, and makes the publisher's reply wait for them. Returns the
   * message's place, or null if it is not kept.
   */
  publish(message: Message, publisher: Session | null): Place | null
  readonly roster: {noteMove(kind: Kind, name: string, change: number): void}
}

type PubSubHost = Pick<Host, 'push' | 'sessions' | 'close' | 'log'>

/** The approximate memory overhead of a held message. */
const HELD_BYTES = 200

/** The messages of a script that has not ended. */
export class UncommittedMessages {
  messages: Message[] = []
  bytes = 0
}

export class PubSub {
  readonly channels = new Registry(CHANNEL)
  readonly patterns = new Registry(PATTERN)
  readonly shardChannels = new ShardRegistry()
  readonly standaloneShards = new Registry(SHARD)
  /** Messages that were published on this node, and how many of them were keyspace notifications. */
  publishedCount = 0
  eventCount = 0
  /** The running request, if its sender may repeat it. */
  source: MessageSource | null = null
  /** Null if there are no other nodes. */
  relay: Relay | null = null
  readonly proxied: ProxiedSubscribers
  /** How often a subscriber may have missed messages. */
  gapCount = 0
  readonly #host: PubSubHost
  readonly #runningSession: () => Session | null
  /**
   * The ids of delivered messages, to drop duplicates. Repeats are rare, so their own set remembers them longer. That
   * matters because a frozen node may send the original late.
   */
  readonly #originals = new RecentIds<true>()
  readonly #repeats = new RecentIds<true>()
  readonly #ofShortScripts = new UncommittedMessages()
  /** Collects the messages of the running script. If null, messages are sent at once. */
  #held: UncommittedMessages | null = null

  /** `runningSession` returns the session whose request is running, or null during background work. */
  constructor(host: PubSubHost, runningSession: () => Session | null = () => null) {
    this.#host = host
    this.#runningSession = runningSession
    this.proxied = new ProxiedSubscribers(host, () => this.relay?.cursor ?? new Map<number, number>())
  }

  /** True if any subscriber of this node gets messages from other nodes. */
  get hasRelayedSubscribers(): boolean {
    return this.channels.size + this.patterns.size + this.standaloneShards.size > 0
  }

  registry(kind: Kind, session: Session): Registry {
    if (kind === SHARD && session.database !== NO_DATABASE) return this.standaloneShards
    return kind === CHANNEL ? this.channels : kind === PATTERN ? this.patterns : this.shardChannels
  }

  /** Subscribes the session, and writes the confirmation to `out`. */
  subscribe(session: Session, kind: Kind, name: string, out: ReplyWriter): void {
    if (session.isResubscribing) this.relay?.roster.noteMove(kind, name, ARRIVES)
    const isNew = !session.subscriptions?.names[kind].has(name)
    this.registry(kind, session).add(session, name)
    if (isNew && session.proxyToken !== null) this.proxied.changed(session, kind, name, 1)
    confirm(out, SUBSCRIBE_COMMANDS[kind], name, subscriptionCount(session, kind))
  }

  unsubscribe(session: Session, kind: Kind, name: string, out: ReplyWriter): void {
    const wasThere = session.subscriptions?.names[kind].has(name)
    this.registry(kind, session).remove(session, name)
    if (wasThere && session.proxyToken !== null) this.proxied.changed(session, kind, name, -1)
    confirm(out, UNSUBSCRIBED[kind], name, subscriptionCount(session, kind))
  }

  /** Ends all subscriptions of this kind. A session that has none still gets one confirmation. */
  unsubscribeAll(session: Session, kind: Kind, out: ReplyWriter): void {
    const names = [...(session.subscriptions?.names[kind] ?? [])]
    for (const name of names) this.unsubscribe(session, kind, name, out)
    if (names.length === 0) confirm(out, UNSUBSCRIBED[kind], null, subscriptionCount(session, kind))
  }

  /** Ends all subscriptions without confirmations, because the session has closed or was reset. */
  forget(session: Session): void {
    if (session.subscriptions === null) return
    this.proxied.forget(session)
    for (const [kind, names] of session.subscriptions.names.entries()) {
      for (const name of [...names]) this.registry(kind as Kind, session).remove(session, name)
    }
  }

  /** Ends the subscriptions of a session that its proxy will move to another node. They go on counting until then. */
  handOver(session: Session): void {
    for (const [kind, names] of session.subscriptions?.names.entries() ?? [])
      for (const name of names) this.relay?.roster.noteMove(kind as Kind, name, LEAVES)
    this.forget(session)
  }

  /**
   * Collects published messages in `held` until `release`, because a script that is killed must not have published
   * anything. Pass null at the end of a script's step.
   */
  hold(held: UncommittedMessages | null = this.#ofShortScripts): void {
    this.#held = held
  }

  release(isKept: boolean): void {
    const held = this.#held!
    this.#held = null
    if (held.messages.length === 0) return
    if (isKept) for (const message of held.messages) this.#send(message)
    held.messages = []
    held.bytes = 0
  }

  /** Returns how many subscribers of this node receive the message. */
  publish(channel: Buffer, payload: Buffer, audience = TO_ALL): number {
    const {source} = this
    this.publishedCount++
    if (audience === TO_STANDALONE || audience === TO_CLUSTER_PORT) this.eventCount++
    // A script that runs again may publish something else, which is then a new message.
    const id = source === null ? '' : messageId(`${source.nameMessage()} ${crc32(channel)} ${crc32(payload)}`)
    const publisher = source?.publisher ?? null
    const message = {channel, payload, audience, id, publisher, isRepeat: source !== null && source.isRepeat}
    if (this.#held === null) return this.#send(message)
    const receivers = this.#eachReceiver(message)
    if (receivers === 0 && !this.#isRelayed(message)) return 0
    this.#held.messages.push({...message, channel: Buffer.from(channel), payload: Buffer.from(payload)})
    this.#held.bytes += HELD_BYTES + channel.length + payload.length
    return receivers
  }

  #isRelayed({audience}: Message): boolean {
    return this.relay !== null && audience < TO_CLUSTER_PORT
  }

  /** A repeat is relayed even if this node has delivered the original, which may not have reached every node. */
  #send(message: Message): number {
    return this.deliver(message, this.#isRelayed(message) ? this.relay!.publish(message, this.#runningSession()) : null)
  }

  /**
   * Pushes the message to this node's subscribers, unless it is a duplicate. Returns the number of matching
   * subscriptions.
   */
  deliver(message: Message, place: Place | null): number {
    if (message.id !== '' && !this.#isNew(message)) return this.#eachReceiver(message)
    let notice: Buffer | null = null
    return this.#eachReceiver(message, (session, head) => {
      const isTold = place !== null && session.proxyToken !== null
      this.#push(session, head, message, isTold ? (notice ??= placeNotice(message, place)) : null)
    })
  }

  /** Gives one subscriber of a proxy a message that it has missed, once for each of its subscriptions that match. */
  replay(session: Session, message: Message, place: Place): void {
    const {names} = session.subscriptions!
    const {channel, audience} = message
    const push = (...head: string[]): void => this.#push(session, head, message, placeNotice(message, place))
    const isSharded = audience === TO_STANDALONE_SHARD
    if (names[isSharded ? SHARD : CHANNEL].has(channel.toString('latin1'))) push(isSharded ? 'smessage' : 'message')
    if (isSharded) return
    for (const pattern of names[PATTERN])
      if (matchesGlob(Buffer.from(pattern, 'latin1'), channel)) push('pmessage', pattern)
  }

  /**
   * Disconnects the subscribers, because they may have missed messages of other nodes. A proxy gets a notice instead,
   * and decides for its client.
   */
  reportGap(why: string): void {
    const sessions = [...this.#host.sessions()].filter(getsRelayed)
    if (sessions.length === 0) return
    this.gapCount += sessions.length
    this.#host.log('warn', `${sessions.length} subscribers may have missed messages, because ${why}`, 'gap')
    for (const session of sessions) {
      if (session.proxyToken !== null) this.#host.push(session, (out) => out.raw(noticeOf('gap')))
      else {
        this.forget(session)
        session.closesAfterReply = true
        this.#host.close(session)
      }
    }
  }

  #isNew({id, isRepeat}: Message): boolean {
    const isKnown = this.#originals.get(id) ?? this.#repeats.get(id)
    const ids = isRepeat ? this.#repeats : this.#originals
    ids.set(id, true)
    return !isKnown
  }

  /**
   * Visits and counts the matching subscriptions. `head` has the words that precede the channel in the subscriber's
   * push.
   */
  #eachReceiver({channel, audience}: Message, visit?: (session: Session, head: readonly string[]) => void): number {
    const name = channel.toString('latin1')
    if (audience === TO_STANDALONE_SHARD || audience === TO_CLUSTER_SHARD) {
      const sessions = (audience === TO_CLUSTER_SHARD ? this.shardChannels : this.standaloneShards).of(name)
      for (const session of sessions ?? []) visit?.(session, ['smessage'])
      return sessions?.size ?? 0
    }
    let receivers = 0
    for (const session of this.channels.of(name) ?? []) {
      if (!isAmong(session, audience)) continue
      visit?.(session, ['message'])
      receivers++
    }
    for (const [pattern, sessions] of this.patterns.byName) {
      if (!matchesGlob(Buffer.from(pattern, 'latin1'), channel)) continue
      for (const session of sessions) {
        if (!isAmong(session, audience)) continue
        visit?.(session, ['pmessage', pattern])
        receivers++
      }
    }
    return receivers
  }

  #push(session: Session, head: readonly string[], {channel, payload}: Message, notice: Buffer | null): void {
    this.#host.push(session, (out) => {
      if (notice !== null) out.raw(notice)
      out.push(head.length + 2)
      for (const text of head) out.bulkBuffer(Buffer.from(text, 'latin1'))
      out.bulkBuffer(channel)
      out.bulkBuffer(payload)
    })
  }

  /** Unsubscribes all sessions from a bucket's sharded channels, when this node is no longer its master. */
  bucketLeft(bucket: number): void {
    if (this.shardChannels.size === 0) return
    for (const name of this.shardChannels.namesOf(bucket)) {
      for (const session of [...(this.shardChannels.of(name) ?? [])]) {
        this.#host.push(session, (out) => this.unsubscribe(session, SHARD, name, out))
      }
    }
  }
}

function placeNotice({id, publisher}: Message, {origin, number}: Place): Buffer {
  return noticeOf('next', `${origin} ${number} ${id}${publisher ? ` ${publisher.id} ${publisher.generation}` : ''}`)
}

/** Invalidations, a sentinel's events and the sharded channels of the cluster port do not come through the relay. */
function getsRelayed({subscriptions, database, isOfSentinelPort}: Session): boolean {
  if (subscriptions === null || isOfSentinelPort) return false
  const [channels, patterns, shards] = subscriptions.names
  const channelCount = channels.size - Number(channels.has(INVALIDATIONS_CHANNEL))
  return channelCount + patterns.size + (database === NO_DATABASE ? 0 : shards.size) > 0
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
