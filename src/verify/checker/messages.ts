/**
 * Checks what subscribers receive. A publisher is one connection with one channel, and numbers its messages. A
 * subscription lasts from its confirmation until its connection ends.
 *
 * A message that is doubled, out of order or invented is always wrong. So is one that a subscription has skipped,
 * unless the subscription then ends. A late one is only reported, because a fault may explain it. `Place` is the
 * caller's description of where a client is connected.
 */

/** An acknowledged message that has not arrived after this time counts as missed. */
export const DELIVERY_MS = 2_000
/** A subscription that has skipped a message must end within this time. */
export const SKIPPED_MS = 10_000
/** A subscription remembers this many messages, to tell a duplicate from a late one. Both are wrong. */
const RECENT_MAX = 5_000

export interface Publisher<Place> {
  readonly id: number
  readonly channel: string
  readonly place: Place
  sent: number
  /** The numbers of the messages that were not acknowledged, and so need not arrive. */
  readonly abandoned: Set<number>
}

export interface Subscription<Place> {
  readonly channel: string
  readonly place: Place
  /** By publisher: the highest number that has arrived. */
  readonly highest: Map<number, number>
  readonly recent: Set<string>
}

export interface Message<Place> {
  readonly text: string
  readonly publisher: Publisher<Place>
  readonly sentMs: number
  /** Infinity until the reply. */
  acknowledgedMs: number
  /** The subscriptions that were confirmed before the message was sent, and have not received it. */
  readonly owedTo: Set<Subscription<Place>>
}

export class MessageChecker<Place> {
  acknowledged = 0
  received = 0
  readonly #publishers: Publisher<Place>[] = []
  readonly #confirmed = new Set<Subscription<Place>>()
  readonly #underWay = new Map<string, Message<Place>>()
  /** The first message that each subscription has skipped, and when `takeSkips` first saw that. */
  readonly #skips = new Map<Subscription<Place>, {readonly text: string; seenMs?: number}>()

  addPublisher(channel: string, place: Place): Publisher<Place> {
    const publisher = {id: this.#publishers.length, channel, place, sent: 0, abandoned: new Set<number>()}
    this.#publishers.push(publisher)
    return publisher
  }

  /** The subscription may receive messages at once. It is owed them after `confirm`. */
  subscribe(channel: string, place: Place): Subscription<Place> {
    return {channel, place, highest: new Map(), recent: new Set()}
  }

  confirm(subscription: Subscription<Place>): void {
    this.#confirmed.add(subscription)
  }

  unsubscribe(subscription: Subscription<Place>): void {
    this.#confirmed.delete(subscription)
  }

  send(publisher: Publisher<Place>, sentMs: number): Message<Place> {
    const owedTo = new Set([...this.#confirmed].filter(({channel}) => channel === publisher.channel))
    const message = {text: `${publisher.id}:${++publisher.sent}`, publisher, sentMs, acknowledgedMs: Infinity, owedTo}
    this.#underWay.set(message.text, message)
    return message
  }

  acknowledge(message: Message<Place>, nowMs: number): void {
    this.acknowledged++
    message.acknowledgedMs = nowMs
  }

  /** The publisher got an error or no reply, so the message may arrive once or never. */
  abandon({text, publisher}: Message<Place>): void {
    publisher.abandoned.add(Number(text.split(':')[1]))
    this.#underWay.delete(text)
  }

  /** Returns what is wrong with this delivery, or null. */
  receive(subscription: Subscription<Place>, text: string): string | null {
    this.received++
    const {channel, highest, recent} = subscription
    const [id = -1, number = 0] = /^\d+:[1-9]\d*$/.test(text) ? text.split(':').map(Number) : []
    const publisher = this.#publishers[id]
    if (publisher?.channel !== channel || number > publisher.sent) return `no client published "${text}" there`
    if (recent.has(text)) return `message ${text} arrived twice`
    recent.add(text)
    if (recent.size > RECENT_MAX) recent.delete(recent.values().next().value!)
    this.#underWay.get(text)?.owedTo.delete(subscription)
    const last = highest.get(id) ?? 0
    if (number <= last) return `message ${text} arrived after ${id}:${last}`
    highest.set(id, number)
    for (let skipped = last + 1; last > 0 && skipped < number; skipped++)
      if (!publisher.abandoned.has(skipped)) this.#skips.getOrInsert(subscription, {text: `${id}:${skipped}`})
    return null
  }

  /** Returns the subscriptions that are still open long after they have skipped a message, each with that message. */
  takeSkips(nowMs: number): [string, Subscription<Place>][] {
    const skips: [string, Subscription<Place>][] = []
    for (const [subscription, skip] of this.#skips) {
      if (nowMs - (skip.seenMs ??= nowMs) < SKIPPED_MS) continue
      this.#skips.delete(subscription)
      if (this.#confirmed.has(subscription)) skips.push([skip.text, subscription])
    }
    return skips
  }

  /** Forgets the messages whose time is over, and returns those that an open subscription has missed. */
  takeMissed(nowMs: number): [Message<Place>, Subscription<Place>][] {
    const missed: [Message<Place>, Subscription<Place>][] = []
    for (const message of this.#underWay.values()) {
      if (nowMs - message.acknowledgedMs < DELIVERY_MS) continue
      this.#underWay.delete(message.text)
      for (const subscription of message.owedTo)
        if (this.#confirmed.has(subscription)) missed.push([message, subscription])
    }
    return missed
  }
}
