/**
 * Distinguishes a node's messages from its replies, so that requests and replies stay paired on a connection that
 * subscribes, monitors or tracks. SUBSCRIBE gets one confirmation for each channel. UNSUBSCRIBE without a channel gets
 * one for each subscription, and the counts in the confirmations show which is the last.
 *
 * It also keeps the channels, so that the next connection can subscribe to them. A subscriber must not be
 * disconnected unless it may have missed a message: a Celery worker then closes its other connections too, and loses
 * the job that one of them has popped.
 */
import {INVALIDATIONS_CHANNEL} from '../../protocol/proxy-talk.ts'
import {encodeRequest} from '../../resp/request-encoder.ts'
import type {QueuedRequest} from './request-queue.ts'

const STAR = 42
const PLUS = 43
const COLON = 58
const PUSH = 62
const ZERO = 48
/** The first word of a push is within this many bytes of its start. */
const HEAD_BYTES = 32
const FIRST_WORD = /^[*>]\d+\r\n(?:\$\d+\r\n|\+)([a-z-]+)\r\n/

export type FrameRole = 'reply' | 'message' | 'confirmation'

export class Subscriptions {
  isMonitor = false
  /** True if the client is leaving, so that its subscriptions need not be restored. */
  isForgotten = false
  #channels = 0
  #patterns = 0
  #shards = 0
  /** The number of confirmations received so far for the current request. */
  #confirmed = 0
  /** The subscribed channels or patterns, in Latin-1, keyed by the command that subscribes to them. */
  readonly #names = new Map<string, Set<string>>()

  /** True if the client would miss messages when the connection is replaced. */
  get isActive(): boolean {
    return !this.isForgotten && (this.isMonitor || this.#channels + this.#patterns + this.#shards + this.#confirmed > 0)
  }

  get isSubscribed(): boolean {
    return this.#channels + this.#patterns + this.#shards > 0
  }

  /**
   * True if the subscriptions can move to another node. They cannot if the client runs MONITOR, subscribes to
   * invalidations (no node replays those), or has only some of a request's confirmations.
   */
  get canResume(): boolean {
    return !this.isMonitor && !this.#names.get('subscribe')?.has(INVALIDATIONS_CHANNEL) && this.#confirmed === 0
  }

  /** Returns the requests that restore the subscriptions on a new connection. Each gets one confirmation. */
  requests(): Buffer[] {
    if (this.isForgotten) return []
    return [...this.#names].flatMap(([command, names]) =>
      [...names].map((name) => encodeRequest([command, Buffer.from(name, 'latin1')])),
    )
  }

  /** During a handshake: true if the frame answers one of the proxy's own requests. */
  isOwnReply(bytes: Buffer, from: number, to: number): boolean {
    const word = FIRST_WORD.exec(bytes.toString('latin1', from, Math.min(to, from + HEAD_BYTES)))?.[1] ?? ''
    return bytes[from] === PUSH ? word.endsWith('subscribe') : !word.endsWith('message')
  }

  /** Classifies a frame, which may be incomplete. `awaited` is the oldest request in flight. */
  roleOf(bytes: Buffer, from: number, to: number, awaited: QueuedRequest | null, protocol: 2 | 3): FrameRole {
    const type = bytes[from]
    if (type === PLUS) return this.isMonitor && (bytes[from + 1]! - ZERO) >>> 0 <= 9 ? 'message' : 'reply'
    const isSubscribing = awaited !== null && awaited.kind === 'subscribe'
    if (type !== PUSH && (type !== STAR || protocol === 3 || !(isSubscribing || this.isSubscribed))) return 'reply'
    const word = FIRST_WORD.exec(bytes.toString('latin1', from, Math.min(to, from + HEAD_BYTES)))?.[1]
    if (isSubscribing && word === awaited.command.name) return 'confirmation'
    if (type === PUSH) return 'message'
    return word === 'pong' ? 'reply' : 'message'
  }

  /** Records a complete confirmation. Returns true if it is the last one for its request. */
  confirm(bytes: Buffer, to: number, {command: {name}, words}: QueuedRequest): boolean {
    const count = Number(bytes.toString('latin1', bytes.lastIndexOf(COLON, to - 1) + 1, to - 2))
    this.#remember(name, words![this.#confirmed + 1])
    let left: number
    if (name === 'ssubscribe' || name === 'sunsubscribe') left = this.#shards = count
    else if (name.startsWith('p')) left = this.#patterns = count - this.#channels
    else left = this.#channels = count - this.#patterns
    this.#confirmed++
    const isLast = words!.length === 1 ? left <= 0 : this.#confirmed === words!.length - 1
    if (isLast) this.#confirmed = 0
    return isLast
  }

  #remember(command: string, name: string | undefined): void {
    const subscribing = command.replace('un', '')
    const names = this.#names.getOrInsert(subscribing, new Set())
    if (name === undefined) names.clear()
    else if (command === subscribing) names.add(name)
    else names.delete(name)
  }

  /** Drops all subscriptions, for RESET. */
  clear(): void {
    this.#names.clear()
    this.isMonitor = false
    this.#channels = this.#patterns = this.#shards = 0
  }
}
