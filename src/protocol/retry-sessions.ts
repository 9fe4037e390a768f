/**
 * The retry sessions of one sender (batch-header.ts). A connection borrows a session for one batch, so the masters know
 * only as many sessions as there were batches in flight at once, however many connections come and go.
 */
import {assert} from '../base/assert.ts'
import {SESSION_ID_BYTES, markOutside} from '../record/receipt.ts'

const NUMBER_BYTES = 4
const BATCH_MAX = 2 ** 30

export interface BorrowedSession {
  readonly id: string
  batch: number
  /** The highest attempt of the batch so far. */
  attempt: number
  /** The buckets of the batch that still need the session. */
  buckets: number
}

export class RetrySessions {
  readonly #name: string
  readonly #isOutside: boolean
  readonly #free: BorrowedSession[] = []
  #count = 0

  /**
   * `name`: at least 16 hex digits that no other sender has. `place`: `outside` for every sender that is not a node.
   */
  constructor(name: string, place: 'node' | 'outside') {
    this.#name = name
    this.#isOutside = place === 'outside'
  }

  /** Returns a session with a new batch number and a bucket count of 1. */
  borrow(): BorrowedSession {
    const session = this.#free.pop() ?? this.#create()
    session.batch++
    session.attempt = session.buckets = 1
    return session
  }

  /** Call this once for each bucket of the batch. The last call frees the session. */
  giveBack(session: BorrowedSession): void {
    assert(session.buckets > 0, 'a retry session has one batch at a time')
    if (--session.buckets === 0 && session.batch < BATCH_MAX) this.#free.push(session)
  }

  #create(): BorrowedSession {
    const id = Buffer.alloc(SESSION_ID_BYTES)
    id.write(this.#name, 'hex')
    id.writeUInt32LE(this.#count++, SESSION_ID_BYTES - NUMBER_BYTES)
    if (this.#isOutside) markOutside(id)
    return {id: id.toString('latin1'), batch: 0, attempt: 0, buckets: 0}
  }
}
