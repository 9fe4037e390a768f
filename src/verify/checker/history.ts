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
 * Of streams, beside `read`. The value of `read`, `deliver` (as new, to a group) and `claim` is a list of `id=value`,
 * that of `pending` one of `id=consumer`; a consumer has the number of its client. The value of `ack` is 1 if the entry
 * was pending, else 0. `trim` deletes the entries below `id`.
 */
type StreamKind = 'add' | 'trim' | 'deliver' | 'claim' | 'pending' | 'ack'

export interface Operation {
  readonly rule: Rule
  /** The key; of a map's field: key, dot, field. */
  readonly key: string
  /**
   * `swap`: wrote `value` where it found `expected`. `expire`: the time of `value` is over, it vanishes between `start`
   * and `end`, if it is still there. `see`, `gone`: `value` is there, or is not. `keep`: `value` is in the own list of
   * a client that was not told whether it had moved something there; `miss`: it was told, and `value` is not there.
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
   * What was written, or read (null: nothing was there); the result of an increment (null: nobody knows); of a pair:
   * both numbers; of a queue: all that is in it.
   */
  readonly value: string | number | null | readonly [number, number] | readonly string[]
  /** Of a swap. */
  readonly expected?: string | null
  /** Of a push: what is pushed first is taken first. */
  readonly isInOrder?: boolean
  /**
   * Of a take that nobody knows the end of: it took nothing that was pushed after this stamp, since its client was
   * known to be gone.
   */
  readonly goneAt?: number
  /** Of a stream: the consumer group, and the one entry that the operation is about. */
  readonly group?: string
  readonly id?: string
  /** The answer speaks only of the entries behind the id `after`, up to and with the id `upTo`. */
  readonly after?: string
  readonly upTo?: string
  readonly start: number
  /** Infinity: nobody knows whether it happened. */
  readonly end: number
  /** It certainly did not happen. */
  readonly hasFailed: boolean
  /** Who did it, and where it was answered; for people. */
  readonly client?: number
  readonly node?: string
  /** Monotonic ms since the run began, of `start` and `end`; for people. */
  readonly startMs?: number
  readonly endMs?: number
}

/** Takes the operations of a run as they end. */
export interface HistorySink {
  take(operation: Operation): void
  /** No operation that is taken from now on starts before this stamp: what lies before it may be forgotten. */
  advance(floor: number): void
}

/** A wrong answer, with the operations that show it. */
export interface Finding {
  readonly rule: Rule
  readonly key: string
  /** One sentence for people. */
  readonly reason: string
  /**
   * The operations that contradict each other, and the last ones of the key before and after, in the order of their
   * starts.
   */
  readonly operations: readonly Operation[]
  /** Places in `operations` of those that contradict each other. */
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
  /** Keys whose search was given up: neither right nor wrong. */
  readonly undecided: number
  readonly findings: number
  /** Of queues. */
  readonly jobs?: JobCounts
}

export interface JobCounts {
  /** Surely pushed. */
  readonly pushed: number
  /** Given to a client that was told so. */
  readonly taken: number
  /** Gone to clients whose answers were lost. */
  readonly excused: number
  /** Gone, though no client can have taken them. */
  readonly lost: number
  /** Takes of jobs that a client had been given before. */
  readonly doubled: number
}
