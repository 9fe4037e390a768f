/**
 * Makes the savefiles of all masters end at one moment (saves.ts). Each step is repeated until all are ready:
 *
 *   open    each writes its buckets, and then the changes that they get
 *   pause   each pauses its writes, and waits until none of its buckets is prepared for a transaction
 *   end     each ends its file, and lets the writes go on
 */
import type {EventLoop} from '../../../tunnel/event-loop.ts'
import type {Member} from '../../cluster/map/member.ts'
import type {PeerCalls, Procedure} from '../../cluster/peer/calls.ts'

/** The files end after this pause even if a bucket is still prepared, because its home may be lost. */
export const SAVE_PAUSE_MS = 1000
const POLL_MS = {open: 25, pause: 2}

export type SaveStep = 'open' | 'pause' | 'end'

/**
 *   none      no save is under way
 *   writing   the file does not have all buckets yet
 *   waiting   it has, and follows their changes
 *   still     nothing changes any more
 *   closing   it has ended, and goes to the disk
 */
export type SaveState = 'none' | 'writing' | 'waiting' | 'still' | 'closing'

interface Report {
  readonly state: SaveState
  readonly error: string | null
}

export interface RoundEngine {
  readonly calls: PeerCalls
  readonly saves: {take(round: string, step: SaveStep): Report}
}

export const SAVE_STEP: Procedure<{readonly engine: RoundEngine}, [round: string, step: SaveStep], Report> = {
  name: 'save-step',
  isRepeatable: true,
  run: ({engine}, [round, step], answer) => answer(engine.saves.take(round, step)),
}

export class SaveRound {
  isOver = false
  readonly #engine: RoundEngine
  readonly #loop: EventLoop
  readonly #id: string
  readonly #peers: readonly Member[]
  /** Monotonic ms. */
  #pausedAt = Infinity

  constructor(engine: RoundEngine, loop: EventLoop, id: string, peers: readonly Member[]) {
    this.#engine = engine
    this.#loop = loop
    this.#id = id
    this.#peers = peers
    this.#take('open')
  }

  #take(step: SaveStep): void {
    const {calls, saves} = this.#engine
    const loop = this.#loop
    const own = saves.take(this.#id, step)
    calls.call(this.#peers, SAVE_STEP, [this.#id, step], ({results}) => {
      const isAny = (...states: SaveState[]): boolean => [own, ...results].some(({state}) => states.includes(state))
      if (step === 'end') return void (this.isOver = true)
      const isEarly = step === 'open' ? isAny('writing', 'closing') : isAny('waiting')
      if (isEarly && loop.now() - this.#pausedAt < SAVE_PAUSE_MS)
        return loop.after(POLL_MS[step], () => this.#take(step))
      this.#pausedAt = loop.now()
      this.#take(step === 'open' ? 'pause' : 'end')
    })
  }
}
