/**
 * The wall clocks of a simulated cluster. Keys expire by them, and nothing else may depend on them. The seed chooses
 * their behaviour:
 *
 *   exact      they follow virtual time
 *   forward    all are set forward now and then, sometimes by an hour: keys expire early
 *   back       the same backwards: keys expire late
 *   apart      each node's clock differs: a key expires earlier or later under another master
 */
import {Prng} from '../../../base/prng.ts'
import type {Schedule} from './schedule.ts'

export const WALL_CLOCKS = ['exact', 'forward', 'back', 'apart'] as const
export type WallClockTrouble = (typeof WALL_CLOCKS)[number]
/** Unix ms at the beginning. */
const BEGAN_MS = 1_800_000_000_000
/** The first step comes before any client starts. */
const FIRST_STEP_MS = 1_000
/** Longer than any TTL, so that no key with a TTL sees two steps. */
const STEP_EVERY_MS = 4_000
const STEP_MS_MAX = 3_000
const LONG_STEP_MS = 3_600_000
const LONG_ONE_IN = 4
/** How far a node's clock may be from the tester's. */
const APART_MS_MAX = 50

export class WallClocks {
  readonly trouble: WallClockTrouble
  /** The number of times that the clocks were set. */
  steps = 0
  readonly #schedule: Schedule
  /** A separate generator, so that the clocks do not change the seed's other choices. */
  readonly #random: Prng
  /** By node number. */
  readonly #apart: number[] = []
  #setMs = 0

  constructor(schedule: Schedule, seed: number, trouble?: WallClockTrouble) {
    this.#schedule = schedule
    this.#random = new Prng(~seed)
    const drawn = WALL_CLOCKS[this.#random.below(WALL_CLOCKS.length)]!
    this.trouble = trouble ?? drawn
    if (this.trouble === 'forward') this.#plan(1, FIRST_STEP_MS)
    if (this.trouble === 'back') this.#plan(-1, FIRST_STEP_MS)
  }

  /** The most that a node's clock and the tester's may disagree on when a key expires. */
  get slackMs(): number {
    return this.trouble === 'apart' ? 2 * APART_MS_MAX : 0
  }

  /** The tester's clock: Unix ms, whole. */
  now(): number {
    return BEGAN_MS + Math.floor(this.#schedule.now) + this.#setMs
  }

  /** The wall clock of node `i`. */
  ofNode(i: number): number {
    if (this.trouble !== 'apart') return this.now()
    return this.now() + (this.#apart[i] ??= this.#random.below(2 * APART_MS_MAX + 1) - APART_MS_MAX)
  }

  #plan(sign: 1 | -1, afterMs: number): void {
    this.#schedule.after(afterMs, () => {
      const isLong = this.#random.below(LONG_ONE_IN) === 0
      this.#setMs += sign * (isLong ? LONG_STEP_MS : 1 + this.#random.below(STEP_MS_MAX))
      this.steps++
      this.#plan(sign, STEP_EVERY_MS * (1 + this.#random.below(4)))
    })
  }
}
