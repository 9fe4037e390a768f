/**
 * A client's WATCH that has gone straight to its master. The transaction must then follow on the same lane. If it
 * cannot, the watch moves to the client's own node first:
 *
 *   that node gets the same WATCH -> the lane tells whether a key has changed until now -> the lane closes
 *
 * So the keys are watched at every moment. The client's later watches go through its node from the start.
 */
import {ASK_WATCH} from '../../tunnel/lane-header.ts'
import type {Lane} from '../../tunnel/lane-batch.ts'
import type {QueuedRequest} from './request-queue.ts'
import type {Transaction} from './transaction.ts'
import type {Uplink} from './uplink.ts'

const REQUESTS_MAX = 16
/** The second byte of the reply to ASK_WATCH, if no key has changed. */
const UNCHANGED = '1'.charCodeAt(0)

export class LaneWatch {
  /** Null if no lane watches a key. */
  lane: Lane | null = null
  /** The bucket of all watched keys. */
  bucket = -1
  readonly #transaction: Transaction
  #requests: Buffer[] = []
  #hasMoved = false

  constructor(transaction: Transaction) {
    this.#transaction = transaction
  }

  get isMoving(): boolean {
    return this.lane !== null && this.#hasMoved
  }

  /** True if this WATCH may take the lane of its bucket. */
  takes({bucket, crosses}: QueuedRequest): boolean {
    if (this.#hasMoved || crosses) return false
    if (this.lane === null) return this.#transaction.watch === 'none'
    return bucket === this.bucket && this.#requests.length < REQUESTS_MAX
  }

  /** Called when the lane has accepted this WATCH. */
  add(lane: Lane, {bytes, from, to, bucket}: QueuedRequest): void {
    this.lane = lane
    this.bucket = bucket
    this.#requests.push(Buffer.from(bytes.subarray(from, to)))
    this.#transaction.watch = 'on a lane'
  }

  /** Called when the lane has answered EXEC, which has ended the watch there. */
  executed(): void {
    this.lane = null
    this.#requests = []
  }

  /** Notices that the watch or its lane has ended. `current` is the lane that the watched bucket would take now. */
  review(current: Lane | undefined): void {
    const {lane} = this
    if (this.#transaction.watch !== 'on a lane' || lane !== current || lane.stream.isDestroyed) this.#leave('lost')
  }

  /** `done` is called when the move has ended, unless the node's connection is lost first. */
  move(uplink: Uplink, done: () => void): void {
    const {stream} = this.lane!
    const end = (isUnchanged: boolean): void => {
      if (this.lane?.stream !== stream) return
      this.#leave(isUnchanged ? 'held' : 'lost')
      done()
    }
    this.#hasMoved = true
    uplink.watch(this.#requests, (isWatching) => {
      if (!isWatching || stream.isDestroyed) return end(false)
      stream.reader = {data: (bytes, from) => end(bytes[from + 1] === UNCHANGED), closed: () => end(false)}
      stream.send(ASK_WATCH)
    })
  }

  #leave(watch: 'held' | 'lost'): void {
    if (this.#transaction.watch === 'on a lane') this.#transaction.watch = watch
    this.lane?.stream.destroy()
    this.executed()
  }
}
