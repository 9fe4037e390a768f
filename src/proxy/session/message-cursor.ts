/**
 * Follows which messages a subscriber has got (protocol/message-ids.ts), so that its next node can replay the rest. It
 * also filters out the messages that this node sends and the last one had sent already.
 */
import {encodeRequest} from '../../client/protocol/encoder.ts'
import {formatCursor, parseCursor, type Cursor, type Place} from '../../protocol/message-ids.ts'
import type {SessionHost} from '../host.ts'

/** Covers the time that the cursor took to get here, and that the request for a replay takes. */
const TRAVEL_MS = 250

export class MessageCursor {
  readonly #host: SessionHost
  /** Null: the subscriber's node does not number its messages. */
  #cursor: Cursor | null = null
  /** The cursor as the last node has left it. */
  #left: Cursor | null = null
  /** When a node last sent a whole cursor, by the clock's `realMs`. */
  #takenAtMs = 0
  #next: (Place & {readonly id: string}) | null = null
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

  /** Takes the notice `next`. */
  announce(text: string): void {
    const [origin, number, id = ''] = text.split(' ')
    this.#next = {origin: Number(origin), number: Number(number), id}
  }

  /** A message has come. False: the subscriber must not get it. */
  admits(): boolean {
    const [place, cursor] = [this.#next, this.#cursor]
    this.#next = null
    if (place === null || cursor === null) return true
    if (this.#awaitsReplay || covers(this.#left, place)) return false
    cursor.set(place.origin, place.number)
    return place.id === '' || !this.#wasDeliveredElsewhere(place.id, place)
  }

  /** Nodes drop a repeated message too, but this subscriber may have got the original from a node that was cut off. */
  #wasDeliveredElsewhere(id: string, place: Place): boolean {
    const {seenMessages} = this.#host
    const known = seenMessages.get(id) ?? []
    const others = known.filter(({origin, number}) => origin !== place.origin || number !== place.number)
    if (others.length === known.length) seenMessages.set(id, [...known, place])
    return others.some((other) => covers(this.#cursor, other) || covers(this.#left, other))
  }
}

function covers(cursor: Cursor | null, {origin, number}: Place): boolean {
  return number <= (cursor?.get(origin) ?? 0)
}
