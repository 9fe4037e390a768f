/**
 * A leader's view of its peers: how far each log is known to match, what is in flight to it, and when it was heard.
 *
 *      1 ... match | ... unknown ... | next ... last
 *
 * While `next` is beyond `match + 1`, either the peer's disk is behind its memory, or the leader is searching for the
 * point where the logs diverge. Each refusal lowers `next`. One batch or snapshot is in flight at a time. Meanwhile
 * only heartbeats are sent, which are empty and prove only that both sides are alive.
 */
import type {RaftEntry} from './types.ts'

/** The unanswered batch of entries or snapshot, which reaches up to index `upTo`. */
interface Flight {
  readonly upTo: number
  readonly sentAt: number
  readonly resendAt: number
}

export class Progress {
  #match = 0
  #next: number
  #heardAt: number
  #round = 0
  /** The newest round that had begun when `match` last rose. */
  #matchRound = 0
  #flight: Flight | null = null
  /** When the peer last showed that it receives this leader's messages. Unlike `heardAt`, it needs no working disk. */
  reachedAt = -Infinity
  /** The commit index that was last sent to the peer, capped at `match`. */
  commitTold = 0
  /**
   * The commit index at which the peer was removed from the configuration, or null. It is dropped once it has been sent
   * that index.
   */
  leavesAt: number | null = null

  /** `next` is the first index to try. A new peer counts as just heard, so that it has time to answer. */
  constructor(next: number, now: number) {
    this.#next = next
    this.#heardAt = now
  }

  /** The last index up to which the peer's log is durable and equal to ours. */
  get match(): number {
    return this.#match
  }

  get next(): number {
    return this.#next
  }

  get heardAt(): number {
    return this.#heardAt
  }

  /** The newest round that the peer answered. */
  get round(): number {
    return this.#round
  }

  /** Records that the peer answered this round in the current term. */
  heard(round: number, now: number): void {
    this.#heardAt = now
    this.#round = Math.max(this.#round, round)
  }

  sent(entries: readonly RaftEntry[], now: number, resendAfterMs: number): void {
    const last = entries.at(-1)
    if (last !== undefined) this.sentUpTo(last.index, now, resendAfterMs)
  }

  sentUpTo(upTo: number, now: number, resendAfterMs: number): void {
    this.#flight = {upTo, sentAt: now, resendAt: now + resendAfterMs}
  }

  /**
   * True if the next batch must wait for the one in flight. A batch is resent only after its timeout, and only if the
   * peer has been heard since it was sent.
   */
  isWaiting(now: number): boolean {
    return this.#flight !== null && (now < this.#flight.resendAt || this.#heardAt <= this.#flight.sentAt)
  }

  /**
   * Records that the peer's log is durable and equal to ours up to `index`. `latestRound` is the newest round begun.
   */
  accepted(index: number, latestRound = 0): void {
    if (index > this.#match) this.#matchRound = latestRound
    this.#match = Math.max(this.#match, index)
    this.#next = Math.max(this.#next, this.#match + 1)
    if (this.#flight !== null && this.#flight.upTo <= this.#match) this.#flight = null
  }

  /** Records that the peer has our entries up to `index` in memory only, so the next batch can go but `match` stays. */
  received(index: number): void {
    this.#next = Math.max(this.#match, index) + 1
    this.#flight = null
  }

  /**
   * Handles a refusal: the logs differ at `index`, and `candidate` is the last index that may match. Returns false for
   * an outdated refusal, since answers may be reordered. A refusal from a `round` that began after `match` was known is
   * not outdated: the peer has lost entries because it runs on an older copy of its data dir, so the search starts
   * again.
   */
  rejected(index: number, candidate: number, round = 0): boolean {
    if (index <= this.#match && round > this.#matchRound) [this.#match, this.#next] = [0, index + 1]
    if (index <= this.#match || index !== this.#next - 1) return false
    this.#next = Math.max(this.#match, Math.min(candidate, index - 1)) + 1
    this.#flight = null
    return true
  }
}

/**
 * Numbers the heartbeat rounds, and tracks the start of the newest one that a majority answered. No other leader was
 * elected before that moment, because one of those voters would have had to vote for it before answering.
 */
export class Rounds {
  #latest = 0
  readonly #open: {readonly round: number; readonly startedAt: number}[] = []
  #quorumAt = -Infinity

  get latest(): number {
    return this.#latest
  }

  /**
   * The start of the newest round that a majority answered, in monotonic ms, or -Infinity before the first. Never
   * falls.
   */
  get quorumAt(): number {
    return this.#quorumAt
  }

  begin(now: number): void {
    this.#latest++
    this.#open.push({round: this.#latest, startedAt: now})
  }

  /** Records that a majority has answered this round or a later one. */
  answered(round: number): void {
    while (this.#open.length > 0 && this.#open[0]!.round <= round) this.#quorumAt = this.#open.shift()!.startedAt
  }
}
