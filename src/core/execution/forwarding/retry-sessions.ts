/**
 * What the senders of one process share: retry sessions and stamps (protocol/batch-header.ts). A connection borrows a session for one batch, so the masters
 * know only as many sessions as there were batches in flight at once, however many connections come and go.
 */
import {BUCKET_COUNT} from '../../../constants.ts'
import {SESSION_ID_BYTES} from '../../../record/receipt.ts'
import {EPOCH_LEAP} from '../../cluster/map/forced-recovery.ts'
import type {Cluster} from '../../cluster/cluster.ts'

const NUMBER_BYTES = 4
const BATCH_MAX = 2 ** 30

export interface BorrowedSession {
  readonly id: string
  batch: number
}

export class RetrySessions {
  readonly #name: string
  readonly #free: BorrowedSession[] = []
  #count = 0
  /** By bucket: its stamp, and the epoch for which that was taken. */
  readonly #stamps = new Float64Array(BUCKET_COUNT)
  readonly #epochs = new Uint32Array(BUCKET_COUNT)

  /** `name`: at least 16 hex digits that name this process in the whole cluster. */
  constructor(name: string) {
    this.#name = name
  }

  /** The session has a new batch number. */
  borrow(): BorrowedSession {
    const session = this.#free.pop() ?? this.#create()
    session.batch++
    return session
  }

  giveBack(session: BorrowedSession): void {
    if (session.batch < BATCH_MAX) this.#free.push(session)
  }

  #create(): BorrowedSession {
    const id = Buffer.alloc(SESSION_ID_BYTES)
    id.write(this.#name, 'hex')
    id.writeUInt32LE(this.#count++, SESSION_ID_BYTES - NUMBER_BYTES)
    return {id: id.toString('latin1'), batch: 0}
  }

  /** It rises only with the bucket's epoch. With the newest index, each Raft entry would make writes wait until their master has applied it. */
  stampOf(bucket: number, {map, appliedIndex}: Pick<Cluster, 'map' | 'appliedIndex'>): number {
    const epoch = map.epoch[bucket]!
    if (this.#epochs[bucket] !== epoch) {
      // After a forced recovery, an index that a lost master has told may never be reached.
      if (epoch - this.#epochs[bucket]! >= EPOCH_LEAP) this.#stamps[bucket] = 0
      this.#epochs[bucket] = epoch
      this.raiseStamp(bucket, appliedIndex)
    }
    return this.#stamps[bucket]!
  }

  /** `stamp`: a Raft index that some node has applied. */
  raiseStamp(bucket: number, stamp: number): void {
    if (stamp > this.#stamps[bucket]!) this.#stamps[bucket] = stamp
  }
}
