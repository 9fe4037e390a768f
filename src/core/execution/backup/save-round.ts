/**
 * Makes the savefiles of all masters end at one moment (saves.ts). The first two steps repeat until all are ready:
 *
 *   open    each writes its buckets, and then the changes that they get
 *   pause   each pauses its writes, and waits until none of its buckets is prepared for a transaction
 *   end     each ends its file, and lets the writes go on. With `break`, the pause has not brought one moment
 */
import type {EventLoop} from '../../../tunnel/event-loop.ts'
import type {Member} from '../../cluster/map/member.ts'
import type {PeerCalls, Procedure} from '../../cluster/peer/calls.ts'

/** The files end after this pause even if a bucket is still prepared, because its home may be lost. */
export const SAVE_PAUSE_MS = 1000
const POLL_MS = {open: 25, pause: 2}

export interface SaveStep {
  /** 16 hex digits. */
  readonly round: string
  readonly kind: 'open' | 'pause' | 'end' | 'break'
  /** The ids of the masters that take part. */
  readonly nodes: readonly string[]
}

/**
 *   none      no save is under way
 *   writing   the file does not have all buckets yet
 *   waiting   it has, and follows their changes
 *   still     nothing changes any more
 *   ending    it may end
 *   closing   it has ended. It goes to the disk, and so do the files of the others
 */
export type SaveState = 'none' | 'writing' | 'waiting' | 'still' | 'ending' | 'closing'

export interface RoundEngine {
  readonly nodeId: string
  readonly calls: PeerCalls
  readonly saves: {readonly otherMasters: Member[]; take(step: SaveStep): SaveState}
}

export const SAVE_STEP: Procedure<{readonly engine: RoundEngine}, SaveStep, SaveState> = {
  name: 'save-step',
  isRepeatable: true,
  run: ({engine}, step, answer) => answer(engine.saves.take(step)),
}

export class SaveRound {
  isOver = false
  readonly #engine: RoundEngine
  readonly #loop: EventLoop
  readonly #id: string
  #peers: readonly Member[] = []
  /** Monotonic ms. */
  #pausedAt = Infinity

  constructor(engine: RoundEngine, loop: EventLoop, id: string) {
    this.#engine = engine
    this.#loop = loop
    this.#id = id
    this.#take('open')
  }

  #take(kind: SaveStep['kind']): void {
    const {calls, saves, nodeId} = this.#engine
    const loop = this.#loop
    if (kind === 'open') this.#peers = saves.otherMasters
    const step = {round: this.#id, kind, nodes: [nodeId, ...this.#peers.map(({id}) => id)]}
    const own = saves.take(step)
    calls.call(this.#peers, SAVE_STEP, step, ({results}) => {
      if (kind === 'end' || kind === 'break') return void (this.isOver = true)
      const early: SaveState[] = kind === 'open' ? ['writing', 'still', 'ending', 'closing'] : ['waiting']
      if (![own, ...results].some((state) => early.includes(state))) {
        this.#pausedAt = loop.now()
        this.#take(kind === 'open' ? 'pause' : 'end')
      } else if (loop.now() - this.#pausedAt > SAVE_PAUSE_MS) this.#take('break')
      else loop.after(POLL_MS[kind], () => this.#take(kind))
    })
  }
}
