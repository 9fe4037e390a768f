/**
 * Lets the transactions that one node drives take turns if they name the same bucket. They would otherwise meet on the
 * masters, and wound each other again and again. This only saves work: the masters' holds keep transactions apart.
 */
import {BUCKET_COUNT} from '../../../constants.ts'
import type {Dispatch} from '../outgoing/dispatch.ts'

/** If a turn lasts this long, all waiting ones begin. Their masters then tell them whether to wait on. */
const TURN_MS_MAX = 250

export class Turn {
  /** Null once it has been called, or the turn has ended. */
  begin: (() => void) | null
  /** The number of earlier turns that it waits for. */
  owed = 0
  /** The turns that wait for this one. Null once it has ended. */
  followers: Turn[] | null = []
  /** Monotonic ms. */
  beganAt = Infinity

  constructor(begin: () => void) {
    this.begin = begin
  }
}

export class Turns {
  readonly #dispatch: Dispatch
  /** The latest turn for each bucket. */
  #latest: (Turn | undefined)[] | null = null
  readonly #open = new Set<Turn>()
  #isWatching = false

  constructor(dispatch: Dispatch) {
    this.#dispatch = dispatch
  }

  /** Returns true if the turn must wait for earlier ones. Otherwise it has begun. */
  take(turn: Turn, buckets: ReadonlySet<number>): boolean {
    const latest = (this.#latest ??= new Array<Turn | undefined>(BUCKET_COUNT))
    for (const bucket of buckets) {
      const earlier = latest[bucket]
      latest[bucket] = turn
      if (!earlier?.followers || earlier.followers.at(-1) === turn) continue
      earlier.followers.push(turn)
      turn.owed++
    }
    this.#open.add(turn)
    if (turn.owed > 0) this.#watch()
    else this.#begin(turn)
    return turn.owed > 0
  }

  end(turn: Turn): void {
    turn.begin = null
    this.#release(turn)
  }

  #release(turn: Turn): void {
    const {followers} = turn
    turn.followers = null
    this.#open.delete(turn)
    for (const one of followers ?? []) if (--one.owed === 0) this.#dispatch.soon({send: () => this.#begin(one)})
  }

  #begin(turn: Turn): void {
    const {begin} = turn
    turn.begin = null
    turn.beganAt = this.#dispatch.loop.now()
    begin?.()
  }

  #watch(): void {
    const {loop} = this.#dispatch
    if (this.#isWatching) return
    this.#isWatching = true
    loop.after(TURN_MS_MAX / 2, () => {
      const open = [...this.#open]
      this.#isWatching = false
      if (open.some(({beganAt}) => loop.now() - beganAt > TURN_MS_MAX)) for (const turn of open) this.#release(turn)
      else if (open.some(({owed}) => owed > 0)) this.#watch()
    })
  }
}
