/**
 * Follows which messages a subscriber has got (protocol/message-ids.ts), so that its next node can replay the rest. The
 * cursor also filters out repeats, and messages that their publisher's later ones have overtaken.
 */
import {encodeRequest} from '../../client/protocol/encoder.ts'
import {formatCursor, parseCursor, type Cursor, type GenerationStart, type Place} from '../../protocol/message-ids.ts'
import type {SessionHost} from '../host.ts'

/** Covers the time that the cursor took to get here, and that the request for a replay takes. */
const TRAVEL_MS = 250
const GENERATION_STARTS_MAX = 8

interface Announced extends GenerationStart {
  readonly id: string
  readonly publisher: string
}

export class MessageCursor {
  readonly #host: SessionHost
  /** Null: the subscriber's node does not number its messages. */
  #cursor: Cursor | null = null
  /** The cursor as the last node has left it. */
  #left: Cursor | null = null
  /** When a node last sent a whole cursor, by the clock's `realMs`. */
  #takenAtMs = 0
  #next: Announced | null = null
  /** The fate of the announced message. An ignored one does not move the cursor. */
  #verdict: 'deliver' | 'drop' | 'ignore' = 'deliver'
  /** The node is about to replay, and that includes the messages which it sends until then. */
  #awaitsReplay = false

  constructor(host: SessionHost) {
    this.#host = host
  }

  /** A new connection begins. Returns the request that follows its subscriptions; null: it needs none. */
  resume(canReplay: boolean): Buffer | null {
    const cursor = (this.#cursor = canReplay ? this.#cursor : null)
    this.#left = cursor && new Map(cursor)
    this.#next = null
    this.#awaitsReplay = cursor !== null
    const ageMs = Math.ceil(this.#host.clock.realMs - this.#takenAtMs) + TRAVEL_MS
    return cursor && encodeRequest(['KVBATCH', 'REPLAY', formatCursor(cursor), String(ageMs)])
  }

  /** The node has answered the request of `resume`, and the missed messages follow. */
  replayBegins(): void {
    this.#awaitsReplay = false
  }

  /** Takes the notice `at`. The node may be behind the subscriber's last one. */
  moveTo(text: string): void {
    if (this.#awaitsReplay) return
    const cursor = parseCursor(text)
    for (const [origin, number] of cursor) cursor.set(origin, Math.max(number, this.#cursor?.get(origin) ?? 0))
    this.#cursor = cursor
    this.#takenAtMs = this.#host.clock.realMs
  }

  /** Takes the notice `next`. False: the message is overtaken, so the subscriber misses it. */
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

  /** A message has come. False: the subscriber must not get it. */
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

  /** Nodes drop a repeated message too, but this subscriber may have got the original from a node that was cut off. */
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
