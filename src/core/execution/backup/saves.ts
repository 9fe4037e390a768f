/**
 * SAVE and BGSAVE. A transaction of the spread database changes several masters, so their savefiles must be of one
 * moment. A save on one of them therefore begins one on all, and a round (save-round.ts) ends these together.
 *
 * A save is most needed when the cluster is in trouble. So a node that hears nothing of a round ends its file alone.
 */
import {isLive} from '../../../base/spread.ts'
import {Session} from '../session/session.ts'
import {SAVE_PAUSE_MS, SAVE_STEP, SaveRound, type RoundEngine, type SaveState, type SaveStep} from './save-round.ts'
import type {Member} from '../../cluster/map/member.ts'
import type {Cluster} from '../../cluster/cluster.ts'
import type {Procedure} from '../../cluster/peer/calls.ts'
import type {Databases} from '../database/databases.ts'
import type {SaveEnding, StorageHost} from '../host.ts'
import type {Backups} from './backups.ts'

export const ERR_SAVING = 'ERR Background save already in progress'
const SILENCE_MS_MAX = 3000
const POLL_MS = 10

type Done = (error: string | null) => void

interface SavesEngine extends RoundEngine {
  readonly now: number
  readonly host: Pick<StorageHost, 'save'>
  readonly cluster: Cluster | null
  readonly databases: Databases
  readonly backups: Backups
  readonly commits: {readonly hasPrepared: boolean}
  readonly saves: Saves
}

/** Asks the node that runs the rounds for one. */
export const BEGIN_SAVES: Procedure<{readonly engine: SavesEngine}, null, null> = {
  name: 'begin-saves',
  run({engine}, _, answer) {
    engine.saves.beginRound()
    answer(null)
  },
}

export class Saves implements SaveEnding {
  readonly #engine: SavesEngine
  /** Stands for this object in `Backups`, which pauses the writes. */
  readonly #pauser = new Session(0, 'node', '', 0, true)
  #state: SaveState | 'ending' = 'none'
  /** The error of the last save. */
  #error: string | null = null
  /** The last round that has opened a save here, its last step, and when that came, in Unix ms. */
  #round: string | null = null
  #step: SaveStep = 'open'
  #heardAt = 0
  /** The client whose moment the open file will include, and one that has come too late for that. */
  #client: Done | null = null
  #nextClient: Done | null = null
  #ownRound: SaveRound | null = null

  constructor(engine: SavesEngine) {
    this.#engine = engine
  }

  /** Like `StorageHost.save`. `done` is called when all masters have written their files. */
  request(done: Done): string | null {
    if (this.#client !== null || this.#nextClient !== null) return ERR_SAVING
    if (this.#state === 'closing') this.#nextClient = done
    else {
      if (this.#state === 'none' && this.#otherMasters.length === 0) return this.#engine.host.save(done)
      const error = this.#state === 'none' ? this.#open() : null
      if (error !== null) return error
      this.#client = done
      this.#askForRound()
    }
    return null
  }

  /** The other masters that may share a transaction with this node. */
  get #otherMasters(): Member[] {
    const {databases, cluster, calls} = this.#engine
    if (!databases.hasCommits || !isLive(databases.spread) || databases.forwarding === null) return []
    return calls.peers.filter(({index}) => cluster!.map.master.includes(index))
  }

  #open(): string | null {
    const error = this.#engine.host.save((outcome) => this.#closed(outcome), this)
    this.#error = null
    if (error !== null) return error
    this.#state = 'writing'
    this.#step = 'open'
    this.#heardAt = this.#engine.now
    return null
  }

  /** The master with the lowest index runs the rounds, so that there is one at a time. */
  #askForRound(): void {
    const {cluster, calls} = this.#engine
    const {map, selfIndex} = cluster!
    const [first] = this.#otherMasters
    if (first === undefined || (selfIndex < first.index && map.master.includes(selfIndex))) this.beginRound()
    else calls.call([first], BEGIN_SAVES, null)
  }

  beginRound(): void {
    if (this.#ownRound?.isOver === false) return
    const engine = this.#engine
    const {loop} = engine.databases.forwarding!
    this.#ownRound = new SaveRound(engine, loop, `${engine.cluster!.self.id}.${loop.now()}`, this.#otherMasters)
  }

  /** Takes a step of a round, or only reports if `round` is not the one that has opened the save. */
  take(round: string, step: SaveStep): {state: SaveState; error: string | null} {
    if (step === 'open' && round !== this.#round && this.#state !== 'closing' && this.#state !== 'ending') {
      this.#round = round
      if (this.#state === 'none') this.#open()
    }
    if (round === this.#round && ['writing', 'waiting', 'still'].includes(this.#state)) {
      this.#heardAt = this.#engine.now
      if (step === 'pause' && this.#step === 'open') this.#engine.backups.pause(this.#pauser, 2 * SAVE_PAUSE_MS)
      if (step === 'end') this.#state = 'ending'
      this.#step = step
    }
    return {state: this.#state === 'ending' ? 'closing' : this.#state, error: this.#error}
  }

  get takesNewBuckets(): boolean {
    return this.#state === 'writing' || this.#state === 'waiting'
  }

  isDue(): boolean {
    const {now, commits, backups} = this.#engine
    if (this.#state === 'writing') this.#state = 'waiting'
    if (this.#state === 'waiting' && this.#step === 'pause' && !commits.hasPrepared) this.#state = 'still'
    if (this.#state !== 'ending' && Math.abs(now - this.#heardAt) < SILENCE_MS_MAX) return false
    this.#state = 'closing'
    backups.release(this.#pauser)
    return true
  }

  #closed(error: string | null): void {
    const [client, next] = [this.#client, this.#nextClient]
    this.#engine.backups.release(this.#pauser)
    this.#state = 'none'
    this.#error = error
    this.#client = this.#nextClient = null
    if (error !== null) client?.(error)
    else if (client !== null) this.#awaitOthers(client)
    const refusal = next && this.request(next)
    if (refusal) next(refusal)
  }

  #awaitOthers(done: Done): void {
    const {calls, databases} = this.#engine
    calls.call(this.#otherMasters, SAVE_STEP, ['', 'end'], ({results}) => {
      if (results.some(({state}) => state === 'still' || state === 'closing'))
        databases.forwarding!.loop.after(POLL_MS, () => this.#awaitOthers(done))
      else done(results.find(({error}) => error !== null)?.error ?? null)
    })
  }

  /** A request for a round may be lost, or meet one that is too far on to include this save. */
  tick(): void {
    if (this.#client !== null && this.takesNewBuckets && this.#step === 'open') this.#askForRound()
  }
}
