/**
 * The simulated disks. A write takes time, and is lost if its process dies before it finishes. Finished writes survive.
 */
import {EMPTY_STATE, applyWrite} from '../../../core/cluster/consensus/durable-state.ts'
import type {Prng} from '../../../base/prng.ts'
import type {RaftState, RaftWrite} from '../../../core/cluster/consensus/types.ts'
import type {Schedule} from './schedule.ts'

export class Disk {
  readonly #schedule: Schedule
  readonly #random: Prng
  readonly #states = new Map<string, RaftState>()
  readonly #incarnations = new Map<string, number>()
  readonly #lastAt = new Map<string, number>()
  /** Ms. */
  delay = 1

  constructor(schedule: Schedule, random: Prng) {
    this.#schedule = schedule
    this.#random = random
  }

  read(id: string): RaftState | null {
    return this.#states.get(id) ?? null
  }

  wipe(id: string): void {
    this.#states.delete(id)
  }

  /** A new process uses the disk of this node. */
  open(id: string): void {
    this.#incarnations.set(id, (this.#incarnations.get(id) ?? 0) + 1)
  }

  set(id: string, state: RaftState): void {
    this.#states.set(id, state)
  }

  write(id: string, write: RaftWrite, done: () => void): void {
    const incarnation = this.#incarnations.get(id)
    const time = this.delay * (0.5 + this.#random.next32() / 2 ** 32)
    // A node's writes finish in order.
    const at = Math.max(this.#schedule.now + time, this.#lastAt.get(id) ?? 0)
    this.#lastAt.set(id, at)
    this.#schedule.after(at - this.#schedule.now, () => {
      if (this.#incarnations.get(id) !== incarnation) return
      this.#states.set(id, applyWrite(this.#states.get(id) ?? EMPTY_STATE, write))
      done()
    })
  }

  /** The process died: its unfinished writes are lost. */
  crash(id: string): void {
    this.open(id)
  }
}
