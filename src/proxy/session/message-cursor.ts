/**
 * Tracks which messages a subscriber has received (protocol/message-ids.ts), so that its next node can replay the rest.
 * The cursor also filters out duplicates, and messages that arrive after a later one from the same publisher.
 */
import {formatCursor, parseCursor, type Cursor, type GenerationStart, type Place} from '../../protocol/message-ids.ts'
import {encodeRequest} from '../../resp/request-encoder.ts'
import type {SessionHost} from '../host.ts'

/** Added to a cursor's age, to cover the transit times of the cursor and of the replay request. */
const TRAVEL_MS = 250
const GENERATION_STARTS_MAX = 8

interface Announced extends GenerationStart {
  readonly id: string
  readonly publisher: string
}

export class MessageCursor {
  readonly #host: SessionHost
  /** The last message number received from each origin. Null if the subscriber's node does not number its messages. */
  #cursor: Cursor | null = null
  /** The cursor as it was when the subscriber left its previous node. */
  #left: Cursor | null = null
  /** When a node last sent a whole cursor, by the clock's `realMs`. */
  #takenAtMs = 0
  /** The last proof of the subscriptions that a node has sent. Null below feature level 10. */
  #proof: string | null = null
  #next: Announced | null = null
  /** The decision for the announced message. A dropped message advances the cursor, and an ignored one does not. */
  #verdict: 'deliver' | 'drop' | 'ignore' = 'deliver'
  /**
   * True until the node starts its replay. Messages that arrive before that are ignored, since the replay has them too.
   */
  #awaitsReplay = false

  constructor(host: SessionHost) {
    this.#host = host
  }

  /** True if the nodes keep acknowledged messages through a failure, and say so when they cannot. */
  get isReliable(): boolean {
    return this.#proof !== null
  }

  /** Handles the notice `proof`. Before the replay it would prove only the restored subscriptions. */
  keepProof(text: string): void {
    if (!this.#awaitsReplay) this.#proof = text
  }

  /**
   * Called for a new connection. Returns the REPLAY request to send after the subscriptions, or null if there is none.
   */
  resume(canReplay: boolean): Buffer | null {
    const cursor = (this.#cursor = canReplay ? this.#cursor : null)
    this.#left = cursor && new Map(cursor)
    this.#next = null
    this.#awaitsReplay = cursor !== null
    const ageMs = Math.ceil(this.#host.clock.realMs - this.#takenAtMs) + TRAVEL_MS
    const proof = this.#proof === null ? [] : [this.#proof]
    return cursor && encodeRequest(['KVBATCH', 'REPLAY', formatCursor(cursor), String(ageMs), ...proof])
  }

  /** Called when the node has answered the REPLAY request. The missed messages follow. */
  replayBegins(): void {
    this.#awaitsReplay = false
  }

  /**
   * Handles the notice `at`. Numbers never go back, because this node may lag behind the subscriber's previous node.
   */
  moveTo(text: string): void {
    if (this.#awaitsReplay) return
    const cursor = parseCursor(text)
    for (const [origin, number] of cursor) cursor.set(origin, Math.max(number, this.#cursor?.get(origin) ?? 0))
    this.#cursor = cursor
    this.#takenAtMs = this.#host.clock.realMs
  }

  /**
   * Handles the notice `next`. Returns false if a later message has overtaken this one, so the subscriber misses it.
   */
  announce(text: string): boolean {
    if (this.#cursor === null) return true
    const [origin, number, id = '', publisher = '', generation = 0] = text.split(' ')
    const next = (this.#next = {
      origin: Number(origin),
      number: Number(number),
      id,
      publisher,
      generation: Number(generation),
    })
    this.#verdict = this.#awaitsReplay || covers(this.#left, next) ? 'ignore' : 'drop'
    if (this.#verdict === 'ignore' || this.#wasDeliveredElsewhere(next)) return true
    if (this.#isOvertaken(next)) return false
    this.#verdict = 'deliver'
    return true
  }

  /** Called for each message. Returns false if the message must not be delivered to the subscriber. */
  admits(): boolean {
    const next = this.#next
    this.#next = null
    if (next === null) return true
    if (this.#verdict !== 'ignore') this.#cursor!.set(next.origin, next.number)
    if (this.#verdict !== 'deliver') return false
    if (next.id !== '') this.#notePlace(next)
    if (next.generation > 0) this.#noteGeneration(next)
    return true
  }

  /**
   * True if the subscriber has received this message under another place. Nodes drop duplicates too, but the original
   * may have come from a node that was cut off.
   */
  #wasDeliveredElsewhere(next: Announced): boolean {
    return this.#host.seenMessages.get(next.id)?.some((one) => !isSame(one, next) && this.#hasPassed(one)) ?? false
  }

  #isOvertaken({publisher, generation}: Announced): boolean {
    return (
      this.#host.generationStarts.get(publisher)?.some((one) => one.generation > generation && this.#hasPassed(one)) ??
      false
    )
  }

  #hasPassed(place: Place): boolean {
    return covers(this.#cursor, place) || covers(this.#left, place)
  }

  #notePlace(next: Announced): void {
    const {seenMessages} = this.#host
    const known = seenMessages.get(next.id) ?? []
    if (!known.some((one) => isSame(one, next))) seenMessages.set(next.id, [...known, next])
  }

  #noteGeneration(next: Announced): void {
    const {generationStarts} = this.#host
    const known = generationStarts.get(next.publisher) ?? []
    if (
      known.some(
        ({generation, origin, number}) =>
          generation >= next.generation && origin === next.origin && number <= next.number,
      )
    )
      return
    generationStarts.set(next.publisher, [...known, next].slice(-GENERATION_STARTS_MAX))
  }
}

function isSame(a: Place, b: Place): boolean {
  return a.origin === b.origin && a.number === b.number
}

function covers(cursor: Cursor | null, {origin, number}: Place): boolean {
  return number <= (cursor?.get(origin) ?? 0)
}
