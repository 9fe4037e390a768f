/** Raft's store for a node that keeps nothing on disk. */
import {closedError} from './errors.ts'
import type {RaftStorage, RaftStoreFacts} from './raft-store.ts'
import type {RaftWrite} from '../../core/cluster/consensus/types.ts'

/** Acknowledges writes without storing them, so the Raft state is lost when the process ends. */
export class MemoryRaftStore implements RaftStorage {
  readonly trouble = null
  #isClosed = false
  #pending = 0
  #onIdle: (() => void) | null = null

  write(write: RaftWrite, done: (id: number) => void, failed: (error: Error) => void): void {
    const {id} = write
    const isRefused = this.#isClosed
    this.#pending++
    setImmediate(() => {
      this.#pending--
      if (isRefused) failed(closedError())
      else done(id)
      if (this.#pending === 0) this.#onIdle?.()
    })
  }

  async saveFacts(_facts: RaftStoreFacts): Promise<void> {
    if (this.#isClosed) throw closedError()
  }

  wipe(): Promise<void> {
    return this.close()
  }

  async close(): Promise<void> {
    this.#isClosed = true
    if (this.#pending > 0) await new Promise<void>((resolve) => (this.#onIdle = resolve))
  }
}
