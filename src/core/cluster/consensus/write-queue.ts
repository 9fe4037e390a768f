/**
 * Pending disk writes, and the messages that must wait for them. A vote or acknowledgement that a crash can undo could
 * elect two leaders.
 *
 * Writes complete in order. So one number identifies all durable writes, and a message only needs the number of the
 * write that it waits for.
 */
import {assert} from '../../../base/assert.ts'
import type {RaftMessage} from './types.ts'

/** `after` is the id of the write that must be durable first; 0 for none. */
export interface HeldMessage {
  readonly to: string
  readonly message: RaftMessage
  readonly after: number
}

interface PendingWrite {
  readonly id: number
  /** The log's last index after this write, lowered if later truncations replace its entries. */
  lastIndex: number
}

export class WriteQueue {
  #pending: PendingWrite[] = []
  #held: HeldMessage[] = []
  #lastId = 0
  #durableId = 0
  #durableIndex: number

  /** `durableIndex` is the last entry that was durable at startup. */
  constructor(durableIndex: number) {
    this.#durableIndex = durableIndex
  }

  /** Id of the latest write; 0 before the first. */
  get lastId(): number {
    return this.#lastId
  }

  /** The last index up to which the current log is durable. */
  get durableIndex(): number {
    return this.#durableIndex
  }

  /**
   * Registers a write and returns its id, which rises by one each time. `lastIndex` is the log's last index after it.
   */
  issue(lastIndex: number): number {
    this.#lastId++
    this.#pending.push({id: this.#lastId, lastIndex})
    return this.#lastId
  }

  /**
   * Stops counting the entries from this index on as written or being written, because they are about to be replaced.
   */
  forgetFrom(index: number): void {
    this.#durableIndex = Math.min(this.#durableIndex, index - 1)
    for (const write of this.#pending) write.lastIndex = Math.min(write.lastIndex, index - 1)
  }

  isDurable(id: number): boolean {
    return id <= this.#durableId
  }

  hold(message: HeldMessage): void {
    assert(message.after <= this.#lastId, 'only a write that was issued can be waited for')
    this.#held.push(message)
  }

  /**
   * Marks the writes up to `id` as durable. Returns the messages that may be sent now, in the order in which they were
   * held.
   */
  complete(id: number): readonly HeldMessage[] {
    assert(id <= this.#lastId, 'only what was handed over can be durable')
    if (id <= this.#durableId) return []
    this.#durableId = id
    for (const write of this.#pending) {
      if (write.id <= id) this.#durableIndex = Math.max(this.#durableIndex, write.lastIndex)
    }
    this.#pending = this.#pending.filter((write) => write.id > id)
    const released = this.#held.filter(({after}) => after <= id)
    this.#held = this.#held.filter(({after}) => after > id)
    return released
  }
}
