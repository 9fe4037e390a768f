/**
 * The clients' history as checkers see it. Each item is one operation on one key, with the interval in which it took
 * effect, if it did. Times are stamps from one counter: every start and every end takes one, so no two are equal.
 *
 *   register   read, write, swap       unique values; a read may find nothing (null) only before all writes. Checked by
 *                                      zones
 *   ledger     read, write             a register that is written once
 *   cell       read, write, delete, expire     unique values that vanish again. Checked by search
 *   counter    read, increment         INCR: results are distinct and grow
 *   pair       read                    the two numbers that one transaction saw; their sum is 0 at any moment
 *   queue      push, take, read, ...   jobs: each is put in once and taken once. Checked directly, in the order of ends
 *   stream     add, deliver, ack, ...  entries: each stays, and goes through each consumer group once. Checked likewise
 */

export const RULES = ['register', 'ledger', 'cell', 'counter', 'pair', 'queue', 'stream'] as const
export type Rule = (typeof RULES)[number]

/**
 * The operations on streams, besides `read`. The value of `read`, `deliver` (of new entries, to a group) and `claim` is
 * a list of `id=value`. The value of `pending` is a list of `id=consumer`, and a consumer's name is its client's
 * number. The value of `ack` is 1 if the entry was pending, else 0. `trim` deletes the entries below `id`.
 */
type StreamKind = 'add' | 'trim' | 'deliver' | 'claim' | 'pending' | 'ack'

export interface Operation {
  readonly rule: Rule
  /** The key, or `key.field` for a field of a hash. */
  readonly key: string
  /**
   * The less obvious kinds:
   * - `swap` wrote `value` where it found `expected`.
   * - `expire`: `value` vanishes between `start` and `end`, if it is still there.
   * - `see`, `gone`: a lookup found the job `value` in its queue, or did not.
   * - `keep`: the job `value` is in the own list of a client whose move got no reply.
   * - `miss`: the job `value` is missing from the client's own list, although its move was acknowledged.
   */
  readonly kind:
    | 'read'
    | 'write'
    | 'swap'
    | 'delete'
    | 'expire'
    | 'increment'
    | 'push'
    | 'take'
    | 'see'
    | 'gone'
    | 'keep'
    | 'miss'
    | StreamKind
  /**
   * The value that was written or read, or null if a read found nothing. For an increment it is the result, or null if
   * that is unknown. For a pair it is both numbers, and for a read of a queue all its jobs.
   */
  readonly value: string | number | null | readonly [number, number] | readonly string[]
  /** The value that a swap replaces. */
  readonly expected?: string | null
  /** For a push: true if the queue's jobs are taken in the order in which they were pushed. */
  readonly isInOrder?: boolean
  /**
   * For a take with an unknown outcome: the stamp at which its client was known to be gone. It cannot have taken a job
   * that was pushed later.
   */
  readonly goneAt?: number
  /** For a stream: the consumer group, and the id of the one entry that the operation concerns. */
  readonly group?: string
  readonly id?: string
  /** The reply covers only the entries after the id `after`, up to and including the id `upTo`. */
  readonly after?: string
  readonly upTo?: string
  readonly start: number
  /** Infinity if the outcome is unknown. */
  readonly end: number
  /** True if the operation certainly did not happen. */
  readonly hasFailed: boolean
  /** The client, and the node that answered. Only reports use them, except that a stream's consumer is its client. */
  readonly client?: number
  readonly node?: string
  /** The times of `start` and `end` in monotonic ms since the run began, for statistics and reports. */
  readonly startMs?: number
  readonly endMs?: number
}

/** Takes the operations of a run as they end. */
export interface HistorySink {
  take(operation: Operation): void
  /** Promises that no later operation starts before the stamp `floor`, so the sink may forget the history before it. */
  advance(floor: number): void
}

/** A wrong answer, with the operations that show it. */
export interface Finding {
  readonly rule: Rule
  readonly key: string
  /** One sentence for the report. */
  readonly reason: string
  /** The operations that contradict each other, together with the key's latest operations, ordered by their starts. */
  readonly operations: readonly Operation[]
  /** The indexes in `operations` of those that contradict each other. */
  readonly culprits?: readonly number[]
}

export interface CheckerTotals {
  /** Operations that were taken, of each rule. */
  readonly operations: Readonly<Record<Rule, number>>
  readonly ok: number
  readonly failed: number
  readonly unknown: number
  /** Reads that were answered. */
  readonly reads: number
  /** The number of keys whose search was abandoned. They count as neither right nor wrong. */
  readonly undecided: number
  readonly findings: number
  /** The job counts of all queues. */
  readonly jobs?: JobCounts
}

export interface JobCounts {
  /** Jobs that were certainly pushed. */
  readonly pushed: number
  /** Jobs that a client received in a reply. */
  readonly taken: number
  /** Jobs that are gone, and that a take with a lost reply accounts for. */
  readonly excused: number
  /** Jobs that are gone, although no client can have taken them. */
  readonly lost: number
  /** Takes of jobs that a client had been given before. */
  readonly doubled: number
}
