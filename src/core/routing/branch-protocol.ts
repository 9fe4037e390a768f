/**
 * The control requests (stream-protocol.ts) with which a node drives its client's transaction over several
 * buckets, from feature level 10 on. A control's text is words that spaces separate.
 *
 * From HOLD or PEEK until VOTE or ABORT, the stream's ordinary requests are *calls*: they run in the transaction.
 */
/**
 * `id since home epoch database flags now buckets`. Answered with the master's clock when the branch holds the buckets.
 * The calls see `now` as the time, in Unix ms. It is 0 if no call follows.
 */
export const CONTROL_HOLD = 'h'
/**
 * `database ticket now`. The calls read without holding anything, and fail for a key that has changed since the ticket.
 */
export const CONTROL_PEEK = 'k'
/** `flags`. Answered with a `Vote`, when every copy has what was read and prepared. */
export const CONTROL_VOTE = 'v'
/**
 * `id time buckets`, then the client's reply and the messages. It is a write of a batch, and the reply is its receipt.
 * With an unknown id it only looks for that receipt.
 */
export const CONTROL_DECIDE = 'd'
/** `time`. Answered with 1 when every copy of every bucket of the branch has its changes. */
export const CONTROL_COMMIT = 'c'
/** `home id`, any number of times: all branches of these transactions have finished. */
export const CONTROL_FORGET = 'f'

/** The following get no reply. */
export const CONTROL_ABORT = 'a'
/** The driver does not know the outcome, so the branch must ask the home. */
export const CONTROL_ASK_HOME = 'x'
/** An error for the requests that wait for the branch's buckets. */
export const CONTROL_REFUSE = 'y'
/** `type least`, then keys: sends NOTE_WAKE when one of them may have data. Without keys it ends that. */
export const CONTROL_SLEEP = 'w'

/** The flags of HOLD. These describe the calls that follow it. */
export const IN_RESP3 = 1
export const OF_SCRIPT = 2
export const NEEDS_ROOM = 4
export const MAY_WRITE = 8
/** Without room the call gets an error as its reply, and the transaction goes on. */
export const MAY_LACK_ROOM = 16
/** Overrides NEEDS_ROOM. */
export const IGNORES_ROOM = 32
/** The branch also holds the keys that the session watches there, and fails if one has changed. */
export const WITH_WATCHED = 64
/** The branch fails if `now` is further than CLOCK_TOLERANCE_MS from the master's clock when it gets the buckets. */
export const CHECKS_CLOCK = 128
export const CLOCK_TOLERANCE_MS = 250
/** The replies wait until all copies have what the buckets have now, because they will leave the cluster. */
export const AWAITS_COPIES = 256
/** The branch also holds all that its master serves. The answer is `clock,count,bucket`: how many, and one of them. */
export const TAKES_ALL = 512
/** The calls are a pipeline, between whose commands a blocked client would be served. One for its key fails. */
export const OF_BUNDLE = 1024
export const ERR_BUNDLE = 'ERR these requests must be sent one by one'

/** The flags of VOTE. HOLDS_ALL: every branch had all its buckets before this vote was asked for. */
export const HOLDS_ALL = 1
export const WILL_DECIDE = 2

/**
 * Why a try has failed, other than with an error for the client:
 *
 *   conflict       it gave way to another transaction
 *   away           a bucket has another master, or none
 *   paused         a node takes no writes for a moment. `client-pause`: because of CLIENT PAUSE
 *   changed        a peek met a newer value. `held`: it met something that a peek cannot read
 *   dirty          a watched key has changed
 *   slow           it has kept many buckets from other clients, while it waited for one
 *   late           its time is too far from a master's clock, or a key of a new bucket has expired since
 */
export const SETBACKS = [
  'conflict',
  'away',
  'paused',
  'client-pause',
  'changed',
  'held',
  'dirty',
  'slow',
  'late',
] as const
export type Setback = (typeof SETBACKS)[number]

export function isSetback(text: string): text is Setback {
  return SETBACKS.includes(text as Setback)
}

export interface Vote {
  /** Every later change on that master has this ticket or a higher one. */
  readonly ticket: number
  /** The commit must not be dated before this time, in Unix ms. */
  readonly time: number
  readonly hasChanges: boolean
  readonly prepared: readonly number[]
}

export function formatVote({ticket, time, hasChanges, prepared}: Vote): string {
  return `${ticket} ${time} ${Number(hasChanges)} ${prepared.join()}`
}

export function parseVote(reply: Buffer): Vote {
  const [ticket, time, hasChanges, prepared] = reply.toString('latin1', 1, reply.length - 2).split(' ')
  return {ticket: Number(ticket), time: Number(time), hasChanges: hasChanges === '1', prepared: numbersOf(prepared)}
}

/** Parses numbers that commas separate. */
export function numbersOf(text = ''): number[] {
  return text === '' ? [] : text.split(',').map(Number)
}
