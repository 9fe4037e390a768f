/**
 * Two ways to name a published message, which nodes and `kv proxy` share.
 *
 * A message's *place* is the process that published it, called its origin, and a number that rises with each message of
 * that process. A subscriber's *cursor* has the last number of each origin, so another node can continue from there.
 *
 * A message's *id* is the same each time that its request runs. A request runs again after a failover, and its message
 * then has a second place. The messages of a request that no sender repeats have no id.
 *
 * A message that a proxy's client publishes also names its *publisher*, so that subscribers' proxies can keep its
 * order.
 */
import {shortHash} from '../base/native/sha1.ts'

export const MESSAGE_ID_BYTES = 16
/** `RecentIds` remembers between one and two times this many ids. */
export const RECENT_IDS = 32_768

export interface Place {
  readonly origin: number
  readonly number: number
}

export interface Publisher {
  /** Has the length of a message id. */
  readonly id: string
  /** How many nodes the client has left. Such a node may still deliver the client's earlier messages. */
  readonly generation: number
}

/** The earliest known message of a publisher's generation from one origin. */
export interface GenerationStart extends Place {
  readonly generation: number
}

export type Cursor = Map<number, number>

export function formatCursor(cursor: Cursor): string {
  return Array.from(cursor, ([origin, number]) => `${origin}:${number}`).join(',')
}

export function parseCursor(text: string): Cursor {
  return new Map(Array.from(text.matchAll(/\b(\d+):(\d+)/g), ([, origin, number]) => [Number(origin), Number(number)]))
}

/** A hash, so that a subscriber cannot work out the id of another client's next message. */
export function messageId(name: string): string {
  return shortHash(name, MESSAGE_ID_BYTES)
}

/** A map by message id that forgets its oldest entries. */
export class RecentIds<Value> {
  #newer = new Map<string, Value>()
  #older = new Map<string, Value>()

  get(id: string): Value | undefined {
    return this.#newer.get(id) ?? this.#older.get(id)
  }

  set(id: string, value: Value): void {
    if (this.#newer.set(id, value).size < RECENT_IDS) return
    this.#older = this.#newer
    this.#newer = new Map()
  }
}
