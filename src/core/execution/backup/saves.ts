/**
 * SAVE and BGSAVE. A transaction of the spread database changes several masters, so their savefiles must be of one
 * moment. A save on one of them therefore begins one on all, and a round (save-round.ts) ends these together. On each
 * node it counts as successful only if all have written their files.
 *
 * A save is most needed when the cluster is in trouble. So a node that hears nothing of a round ends its file alone.
 */
import {formatAddress} from '../../../base/address.ts'
import {sha1} from '../../../base/native/sha1.ts'
import {isLive} from '../../../base/spread.ts'
import {Session} from '../session/session.ts'
import {SAVE_PAUSE_MS, SaveRound, type RoundEngine, type SaveState, type SaveStep} from './save-round.ts'
import type {Cluster} from '../../cluster/cluster.ts'
import type {Member} from '../../cluster/map/member.ts'
import type {Procedure} from '../../cluster/peer/calls.ts'
import type {Databases} from '../database/databases.ts'
import type {SaveEnding, StorageHost} from '../host.ts'
import type {Backups} from './backups.ts'

export const ERR_SAVING = 'ERR Background save already in progress'
const NOT_TOGETHER = 'the masters could not agree on a moment for theirs'
const SILENCE_MS_MAX = 3000
const POLL_MS = 10
const RESULTS_KEPT = 4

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

/** The outcome of writing one node's savefile in a round of saves. */
interface Result {
  readonly node: string
  readonly isPending: boolean
  readonly error: string | null
}

/** Asks the node that runs the rounds for one. */
const BEGIN_SAVES: Procedure<{readonly engine: SavesEngine}, null, null> = {
  name: 'begin-saves',
  run({engine}, _, answer) {
    engine.saves.beginRound()
    answer(null)
  },
}

const ASK_SAVED: Procedure<{readonly engine: SavesEngine}, string, Result> = {
  name: 'save-result',
  isRepeatable: true,
  run: ({engine}, round, answer) => answer(engine.saves.resultOf(round)),
}

export const SAVE_PROCEDURES = [BEGIN_SAVES, ASK_SAVED]

export class Saves implements SaveEnding {
  saveId = ''
  readonly #engine: SavesEngine
  /** Stands for this object in `Backups`, which pauses the writes. */
  readonly #pauser = new Session(0, 'node', '', 0, true)
  #state: SaveState = 'none'
  /** The last step that the open save has taken, and when, in Unix ms. Null until a round has reached it. */
  #step: SaveStep | null = null
  #heardAt = 0
  /** By round, the error of this node's file. */
  readonly #results = new Map<string, string | null>()
  /** The client whose moment the open file will include, and one that has come too late for that. */
  #client: Done | null = null
  #nextClient: Done | null = null
  #ownRound: SaveRound | null = null

  constructor(engine: SavesEngine) {
    this.#engine = engine
  }

  /** Like `StorageHost.save`. */
  request(done: Done): string | null {
    if (this.#client !== null || this.#nextClient !== null) return ERR_SAVING
    if (this.#state === 'closing') this.#nextClient = done
    else {
      if (this.#state === 'none' && this.otherMasters.length === 0) return this.#engine.host.save(done)
      const error = this.#state === 'none' ? this.#open() : null
      if (error !== null) return error
      this.#client = done
      this.tick()
    }
    return null
  }

  /** The other masters that may share a transaction with this node. */
  get otherMasters(): Member[] {
    const {databases, cluster, calls} = this.#engine
    if (!databases.hasCommits || !isLive(databases.spread) || databases.forwarding === null) return []
    return calls.peers.filter(({index}) => cluster!.map.master.includes(index))
  }

  #open(): string | null {
    const error = this.#engine.host.save((outcome) => this.#closed(outcome), this)
    if (error !== null) return error
    this.#state = 'writing'
    this.#step = null
    this.#heardAt = this.#engine.now
    return null
  }

  /**
   * Asks for a round until one pauses: a request may be lost, or meet a round that is too far on. The master with the
   * lowest index runs the rounds, so that there is one at a time.
   */
  tick(): void {
    if (this.#client === null || !this.takesNewBuckets || this.#step?.kind === 'pause') return
    const {cluster, calls} = this.#engine
    const {map, selfIndex} = cluster!
    const [first] = this.otherMasters
    if (first === undefined || (selfIndex < first.index && map.master.includes(selfIndex))) this.beginRound()
    else calls.call([first], BEGIN_SAVES, null)
  }

  beginRound(): void {
    if (this.#ownRound?.isOver === false) return
    this.#ownRound = new SaveRound(this.#engine, this.#engine.databases.forwarding!.loop, this.#newId('round'))
  }

  #newId(purpose: string): string {
    const {nodeId, now, databases} = this.#engine
    return sha1(`${purpose} ${nodeId} ${now} ${databases.forwarding!.loop.now()}`).slice(0, 16)
  }

  take(step: SaveStep): SaveState {
    const {round, kind} = step
    if (this.#results.has(round)) return 'none'
    // A node that has no place for a file does not make the save fail.
    if (kind === 'open' && this.#state === 'none' && this.#open() !== null) this.#keepResult(round, null)
    const joins = kind === 'open' ? this.takesNewBuckets : round === this.#step?.round
    if (!joins || this.#state === 'ending' || this.#state === 'closing') return this.#state
    if (kind === 'pause') this.#engine.backups.pause(this.#pauser, 2 * SAVE_PAUSE_MS)
    else if (kind !== 'open') this.#state = 'ending'
    this.#step = step
    this.#heardAt = this.#engine.now
    return this.#state
  }

  get takesNewBuckets(): boolean {
    return this.#state === 'writing' || this.#state === 'waiting'
  }

  isDue(): boolean {
    const {now, commits, backups} = this.#engine
    if (this.#state === 'writing') this.#state = 'waiting'
    if (this.#state === 'waiting' && this.#step?.kind === 'pause' && !commits.hasPrepared) this.#state = 'still'
    if (this.#state !== 'ending' && Math.abs(now - this.#heardAt) < SILENCE_MS_MAX) return false
    const isTogether = backups.isPausedBy(this.#pauser) && this.#step?.kind === 'end'
    this.saveId = isTogether ? this.#step!.round : this.#newId('alone')
    this.#state = 'closing'
    backups.release(this.#pauser)
    return true
  }

  settle(error: string | null, done: Done): void {
    const step = this.#step
    const own = error ?? (this.saveId === step?.round ? null : NOT_TOGETHER)
    this.#state = 'closing'
    this.#engine.backups.release(this.#pauser)
    if (step !== null) this.#keepResult(step.round, own)
    if (own !== null) done(own)
    else this.#awaitOthers(step!, done)
  }

  #keepResult(round: string, error: string | null): void {
    this.#results.set(round, error)
    if (this.#results.size > RESULTS_KEPT) this.#results.delete(this.#results.keys().next().value!)
  }

  resultOf(round: string): Result {
    const error = this.#results.get(round)
    const isPending = error === undefined && this.#state !== 'none' && this.#step?.round === round
    return {node: this.#engine.nodeId, isPending, error: error === undefined ? 'it has not taken part' : error}
  }

  #awaitOthers(step: SaveStep, done: Done): void {
    const {calls, databases, nodeId, cluster} = this.#engine
    const others = step.nodes.filter((id) => id !== nodeId)
    const peers = calls.peers.filter(({id}) => others.includes(id))
    calls.call(peers, ASK_SAVED, step.round, ({results}) => {
      if (results.some(({isPending}) => isPending))
        return databases.forwarding!.loop.after(POLL_MS, () => this.#awaitOthers(step, done))
      for (const id of others) {
        const {error} = results.find(({node}) => node === id) ?? {error: 'it does not answer'}
        const member = cluster!.map.member(id)
        if (error !== null) return done(`node ${member ? formatAddress(member) : id} has not written its own: ${error}`)
      }
      done(null)
    })
  }

  #closed(error: string | null): void {
    const [client, next] = [this.#client, this.#nextClient]
    this.#state = 'none'
    this.#client = this.#nextClient = null
    client?.(error)
    const refusal = next && this.request(next)
    if (refusal) next(refusal)
  }
}
