/**
 * Decides when a node campaigns, and for how long it stays loyal to its leader. Usually both follow from the leader's
 * silence, and a random timeout keeps voters from campaigning together.
 *
 * If the leader's process seems to have ended, the voters do not wait for that timeout. They take turns instead, in the
 * order of the configuration. A voter asks again at each tick of its turn, because the others may learn of the loss a
 * moment later. A wrong guess is harmless: a turn starts only a pre-vote, and voters that still reach the leader ignore
 * it.
 */
import {crc16} from '../../../base/crc16.ts'
import {Prng} from '../../../base/prng.ts'
import type {RaftOptions} from './types.ts'

/** The length of one voter's turn to campaign. It is long enough for a pre-vote to reach the next voter. */
const TURN_MS = 50

interface Turns {
  readonly since: number
  readonly place: number
  readonly count: number
}

/** All times are monotonic ms. */
export class ElectionTimer {
  readonly #timeoutMs: number
  readonly #ago: RaftOptions['ago']
  readonly #prng: Prng
  #heardAt: number
  #waitsSince = 0
  #waitMs = 0
  #turns: Turns | null = null

  constructor({id, seed, now, electionTimeoutMs, ago}: RaftOptions) {
    const bytes = Buffer.from(id)
    this.#prng = new Prng(seed ^ crc16(bytes, 0, bytes.length))
    this.#timeoutMs = electionTimeoutMs
    this.#ago = ago
    // Start as if a leader was just heard. The previous process may have answered one a moment ago, and its promise not
    // to vote for others still holds.
    this.#heardAt = now
    this.restart(now)
  }

  /** Restarts the timer with a new random timeout. */
  restart(now: number): void {
    this.#waitsSince = now
    this.#waitMs = this.#timeoutMs + this.#prng.below(Math.ceil(this.#timeoutMs))
  }

  heardLeader(at: number): void {
    this.#heardAt = Math.max(this.#heardAt, at)
    this.endTurns()
  }

  forgetLeader(): void {
    this.#heardAt = -Infinity
    this.endTurns()
  }

  /**
   * True if a leader was heard within the minimum election timeout. This node then votes for no other (Ongaro, 4.2.3).
   */
  isLoyal(now: number): boolean {
    return this.#heardAt > this.#ago(this.#timeoutMs, now)
  }

  /** Starts campaigning in turns for one timeout. `place` is this node's position, from 0, among `count` voters. */
  beginTurns(place: number, count: number, now: number): void {
    this.#turns = {since: now, place, count}
  }

  /** Stops campaigning in turns, because a leader is known or another candidate would split an election's votes. */
  endTurns(): void {
    this.#turns = null
  }

  isDue(now: number): boolean {
    if (this.#waitsSince <= this.#ago(this.#waitMs, now)) return true
    if (this.#turns === null) return false
    const {since, place, count} = this.#turns
    return now - since < this.#timeoutMs && Math.floor((now - since) / TURN_MS) % count === place
  }
}
