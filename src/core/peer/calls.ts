/**
 * Remote procedure calls between nodes. With them a command of the standalone port covers the whole cluster: CLIENT LIST, SLOWLOG, CONFIG SET.
 *
 *   CALL     JSON [number, procedure, argument]
 *   RESULT   JSON [number, result]
 *
 * Both are loose messages, so a call runs at most once, after the loose messages that were sent before it. A call always ends: a peer that goes down or stays
 * silent has no result. Procedures and callbacks run as background work, while no client is being served.
 */
import {MESSAGE_CALL, MESSAGE_RESULT} from './message.ts'
import type {ClusterMap} from '../cluster/map/cluster-map.ts'
import type {Member} from '../cluster/map/member.ts'
import type {Link} from './link.ts'

/** From this feature level on all nodes answer calls. */
const LEVEL_CALLS = 7
/** About two seconds. Ticks are counted instead of time, so that a stall of the caller does not count against its peers. */
const TIMEOUT_TICKS = 20

/** Its argument and result must survive JSON. `Caller`: what it is given to work on. */
export interface Procedure<Caller, Argument, Result> {
  readonly name: string
  /** Calls `answer` once, now or later. */
  run(c: Caller, argument: Argument, answer: (result: Result) => void): void
}

export interface Outcome<Result> {
  /** Of the peers that answered. */
  readonly results: readonly Result[]
  /** Peers that are not down, and did not answer in time. */
  readonly silent: readonly Member[]
}

interface CallingNode {
  readonly host: {requestWork(): void}
  readonly cluster: {
    readonly map: ClusterMap
    readonly selfSlot: number
    readonly isAdmitted: boolean
    readonly links: {ofSlot(slot: number): Link | null}
  } | null
}

type Serve = (name: string, argument: unknown, answer: (result: unknown) => void) => void

interface Call {
  readonly body: Buffer
  /** The peers that owe a result, and those of them that were not connected yet. */
  readonly owing: Set<Member>
  readonly unsent: Set<Member>
  readonly results: unknown[]
  readonly done: (outcome: Outcome<never>) => void
  ticks: number
}

export class PeerCalls {
  readonly #node: CallingNode
  readonly #serve: Serve
  readonly #calls = new Map<number, Call>()
  #due: (() => void)[] = []
  #lastNumber = 0

  constructor(node: CallingNode, serve: Serve) {
    this.#node = node
    this.#serve = serve
  }

  /** False without a cluster, and below the feature level. */
  get isOn(): boolean {
    const {cluster} = this.#node
    return cluster !== null && cluster.isAdmitted && cluster.map.level >= LEVEL_CALLS
  }

  /** The other members that can be called and are not down. */
  get peers(): Member[] {
    if (!this.isOn) return []
    const {map, selfSlot} = this.#node.cluster!
    return map.members.filter((member): member is Member => !!member && !member.isDown && member.slot !== selfSlot)
  }

  /** The member as the cluster map has it now; null if that process was replaced or removed. */
  current({id, incarnation}: Member): Member | null {
    const member = this.#node.cluster?.map.member(id)
    return member?.incarnation === incarnation ? member : null
  }

  /** `done` is always called later, never from here. */
  call<Argument, Result>(
    peers: readonly Member[],
    {name}: Procedure<never, Argument, Result>,
    argument: Argument,
    done: (outcome: Outcome<Result>) => void = () => undefined,
  ): void {
    const number = ++this.#lastNumber
    const body = Buffer.from(JSON.stringify([number, name, argument]))
    const call: Call = {body, owing: new Set(peers), unsent: new Set(peers), results: [], done, ticks: 0}
    this.#calls.set(number, call)
    this.#send(call)
    if (peers.length === 0) this.#end(number, call)
  }

  #send({unsent, body}: Call): void {
    for (const peer of unsent) {
      const link = this.#node.cluster?.links.ofSlot(peer.slot)
      if (!link?.isConnected || link.incarnation !== peer.incarnation) continue
      unsent.delete(peer)
      link.sendLoose(MESSAGE_CALL, body)
    }
  }

  #end(number: number, {done, results, owing}: Call): void {
    this.#calls.delete(number)
    this.#soon(() => done({results: results as never[], silent: [...owing]}))
  }

  #soon(work: () => void): void {
    this.#due.push(work)
    this.#node.host.requestWork()
  }

  /** A damaged message is ignored, and so is one from a process that is not a member. */
  receive(link: Link, type: number, body: Buffer): void {
    if (this.#node.cluster?.map.member(link.peerId)?.incarnation !== link.incarnation) return
    const [number, value, argument] = parse(body)
    if (typeof number !== 'number') return
    if (type === MESSAGE_CALL) {
      const answer = (result: unknown): void =>
        link.sendLoose(MESSAGE_RESULT, Buffer.from(JSON.stringify([number, result])))
      return this.#soon(() => this.#serve(String(value), argument, answer))
    }
    const call = this.#calls.get(number)
    const peer = call && [...call.owing].find(({id}) => id === link.peerId)
    if (!call || !peer) return
    call.owing.delete(peer)
    call.results.push(value)
    if (call.owing.size === 0) this.#end(number, call)
  }

  tick(): void {
    for (const [number, call] of this.#calls) {
      this.#send(call)
      for (const peer of call.owing) if (this.current(peer)?.isDown !== false) call.owing.delete(peer)
      if (call.owing.size === 0 || ++call.ticks > TIMEOUT_TICKS) this.#end(number, call)
    }
  }

  work(): void {
    if (this.#due.length === 0) return
    const due = this.#due
    this.#due = []
    for (const work of due) work()
  }
}

function parse(body: Buffer): unknown[] {
  try {
    const value: unknown = JSON.parse(body.toString())
    return Array.isArray(value) ? value : []
  } catch {
    return []
  }
}
