/**
 * Remote procedure calls between nodes. With them a command of the standalone port covers the whole cluster: CLIENT
 * LIST, SLOWLOG, CONFIG SET.
 *
 *   CALL     JSON [number, procedure, argument]
 *   RESULT   JSON [number, result], or [number, null, error]
 *
 * Both are loose messages, so a call runs at most once unless it is repeatable, and after the loose messages that were
 * sent before it. A call always ends: a peer that goes down or stays silent has no result. Procedures and callbacks run
 * as background work, while no client is being served.
 *
 * A call and a result each have at most CALL_BYTES_MAX. A larger one, or a procedure that throws, gives an error
 * instead.
 *
 * A node that has left the cluster serves its last clients for a moment. Until it disconnects, it can call and answer.
 */
import {formatAddress} from '../../../base/address.ts'
import {CALL_BYTES_MAX} from '../../../constants.ts'
import {MESSAGE_CALL, MESSAGE_RESULT} from './message.ts'
import type {ClusterMap} from '../map/cluster-map.ts'
import type {Member} from '../map/member.ts'
import type {Boundary} from '../boundary.ts'
import type {Link} from './link.ts'
import type {Links} from './links.ts'

const TOO_LARGE = `is larger than the ${CALL_BYTES_MAX / 2 ** 20} MB that nodes send each other`
const ERR_LARGE_CALL = `ERR the request ${TOO_LARGE}`
const ERR_LARGE_RESULT = `ERR the reply ${TOO_LARGE}: ask for less, or ask each node on its cluster port`
/**
 * The timeout of a call, about two seconds. It counts ticks instead of time, so that a stall of the caller does not
 * count against its peers.
 */
const TIMEOUT_TICKS = 20
const REPEAT_TICKS = 4
const EARLY_CALLS_MAX = 256

/**
 * A remotely callable procedure. Its argument and result must survive JSON. `Caller` is the context that it runs in.
 */
export interface Procedure<Caller, Argument, Result> {
  readonly name: string
  /** True if a second run is harmless. The call is then resent while its result is missing, in case it was lost. */
  readonly isRepeatable?: boolean
  /** True if the call also waits for a peer that has left the cluster, as long as that peer stays connected. */
  readonly awaitsFormer?: boolean
  /** Runs the procedure, which must call `answer` exactly once, now or later. */
  run(c: Caller, argument: Argument, answer: (result: Result) => void): void
}

export interface Outcome<Result> {
  /** The results of the peers that answered. */
  readonly results: readonly Result[]
  /** The peers that are not down but did not answer in time. */
  readonly silent: readonly Member[]
  /** The error for the client if the call failed on some peer, or null. That peer contributes no result. */
  readonly error: string | null
}

interface CallingNode {
  readonly host: {requestWork(): void}
  readonly faults: Boundary
  readonly cluster: {
    readonly map: ClusterMap
    readonly self: {readonly id: string}
    readonly selfIndex: number
    readonly isAdmitted: boolean
    readonly isGone: boolean
    readonly links: Pick<Links, 'connectedTo' | 'former'>
  } | null
}

type Serve = (name: string, argument: unknown, answer: (result: unknown) => void) => void

interface Call {
  readonly body: Buffer
  /** `owing` has the peers whose result is outstanding, and `unsent` those to which the call must still be sent. */
  readonly owing: Set<Member>
  readonly unsent: Set<Member>
  readonly results: unknown[]
  readonly done: (outcome: Outcome<never>) => void
  readonly isAwaited: (peer: Member) => boolean
  readonly procedure: Procedure<never, never, unknown>
  ticks: number
  error: string | null
}

/**
 * A call from a process that is not in the cluster map yet. It is kept because a node that has just started has an
 * outdated map.
 */
interface EarlyCall {
  readonly link: Link
  readonly body: Buffer
  ticks: number
}

export class PeerCalls {
  readonly #node: CallingNode
  readonly #serve: Serve
  readonly #calls = new Map<number, Call>()
  #due: (() => void)[] = []
  #early: EarlyCall[] = []
  #lastNumber = 0

  constructor(node: CallingNode, serve: Serve) {
    this.#node = node
    this.#serve = serve
  }

  /** True if calls are possible: this node is a member of a cluster. */
  get isOn(): boolean {
    const {cluster} = this.#node
    return cluster !== null && cluster.isAdmitted
  }

  /** The other members that can be called and are not down. */
  get peers(): Member[] {
    if (!this.isOn) return []
    const {map, selfIndex} = this.#node.cluster!
    return map.members.filter((member): member is Member => !!member && !member.isDown && member.index !== selfIndex)
  }

  /** Like `peers`, but with the former members that are still connected, and also after this node has left. */
  get peersAndFormer(): Member[] {
    const {cluster} = this.#node
    if (cluster === null || !(cluster.isAdmitted || cluster.isGone)) return this.peers
    const {map, self, links} = cluster
    const members = map.members.flatMap((member) => (member && !member.isDown && member.id !== self.id ? [member] : []))
    return [...members, ...links.former(map)]
  }

  /** Returns the member's current state in the cluster map, or null if that incarnation was replaced or removed. */
  current({id, incarnation}: Member): Member | null {
    const member = this.#node.cluster?.map.member(id)
    return member?.incarnation === incarnation ? member : null
  }

  /**
   * Calls a procedure on these peers. `done` is always called asynchronously. A peer for which `isAwaited` turns false
   * counts as down.
   */
  call<Argument, Result>(
    peers: readonly Member[],
    procedure: Procedure<never, Argument, Result>,
    argument: Argument,
    done: (outcome: Outcome<Result>) => void = () => undefined,
    isAwaited: Call['isAwaited'] = () => true,
  ): void {
    const number = ++this.#lastNumber
    const body = encode([number, procedure.name, argument])
    if (body === null) return this.#soon(() => done({results: [], silent: [], error: ERR_LARGE_CALL}))
    const [owing, unsent] = [new Set(peers), new Set(peers)]
    const call: Call = {body, owing, unsent, results: [], done, isAwaited, procedure, ticks: 0, error: null}
    this.#calls.set(number, call)
    this.#send(call)
    if (peers.length === 0) this.#end(number, call)
  }

  #send({unsent, body}: Call): void {
    for (const peer of unsent) {
      const link = this.#node.cluster?.links.connectedTo(peer.id)
      if (link?.incarnation !== peer.incarnation) continue
      unsent.delete(peer)
      link.sendLoose(MESSAGE_CALL, body)
    }
  }

  #end(number: number, {done, results, owing, error}: Call): void {
    this.#calls.delete(number)
    this.#soon(() => done({results: results as never[], silent: [...owing], error}))
  }

  #soon(work: () => void): void {
    this.#due.push(work)
    this.#node.host.requestWork()
  }

  /** Handles CALL and RESULT. Ignores a damaged message, and one from a process that does not soon become a member. */
  receive(link: Link, type: number, body: Buffer): void {
    if (this.#isMember(link) || this.#isFormer(link.peerId, link.incarnation)) {
      this.#takeEarly()
      this.#take(link, type, body)
    } else if (type === MESSAGE_CALL && this.#early.length < EARLY_CALLS_MAX) {
      const bytes = this.#early.reduce((sum, early) => sum + early.body.length, body.length)
      if (bytes <= CALL_BYTES_MAX) this.#early.push({link, body: Buffer.from(body), ticks: 0})
    }
  }

  #isMember({peerId, incarnation}: Link): boolean {
    return this.#node.cluster?.map.member(peerId)?.incarnation === incarnation
  }

  #isFormer(id: string, incarnation: string): boolean {
    const {cluster} = this.#node
    return cluster?.links.former(cluster.map).some((one) => one.id === id && one.incarnation === incarnation) ?? false
  }

  #takeEarly(): void {
    for (const early of this.#early.splice(0)) {
      if (this.#isMember(early.link)) this.#take(early.link, MESSAGE_CALL, early.body)
      else this.#early.push(early)
    }
  }

  #take(link: Link, type: number, body: Buffer): void {
    const [number, value, argument] = parse(body)
    if (typeof number !== 'number') return
    if (type === MESSAGE_CALL) return this.#soon(() => this.#answer(link, number, String(value), argument))
    const call = this.#calls.get(number)
    const peer = call && [...call.owing].find(({id}) => id === link.peerId)
    if (!call || !peer) return
    call.owing.delete(peer)
    if (typeof argument === 'string') call.error = `${argument} (node ${formatAddress(peer)})`
    else call.results.push(value)
    if (call.owing.size === 0) this.#end(number, call)
  }

  #answer(link: Link, number: number, name: string, argument: unknown): void {
    const fail = (error: string): void => link.sendLoose(MESSAGE_RESULT, encode([number, null, error])!)
    const answer = (result: unknown): void => {
      const body = encode([number, result])
      if (body === null) fail(ERR_LARGE_RESULT)
      else link.sendLoose(MESSAGE_RESULT, body)
    }
    const fault = this.#node.faults.guard(`the call ${name}`, () => this.#serve(name, argument, answer))
    if (fault !== null) fail(fault.cause)
  }

  tick(): void {
    this.#early = this.#early.filter((early) => ++early.ticks < TIMEOUT_TICKS)
    this.#takeEarly()
    for (const [number, call] of this.#calls) {
      call.ticks++
      if (call.procedure.isRepeatable && call.ticks % REPEAT_TICKS === 0)
        for (const peer of call.owing) call.unsent.add(peer)
      this.#send(call)
      for (const peer of call.owing) if (!this.#awaits(call, peer)) call.owing.delete(peer)
      if (call.owing.size === 0 || call.ticks > TIMEOUT_TICKS) this.#end(number, call)
    }
  }

  #awaits({procedure, isAwaited}: Call, peer: Member): boolean {
    const isUp = this.current(peer)?.isDown === false
    return (isUp || (procedure.awaitsFormer === true && this.#isFormer(peer.id, peer.incarnation))) && isAwaited(peer)
  }

  work(): void {
    if (this.#due.length === 0) return
    const due = this.#due
    this.#due = []
    for (const work of due) this.#node.faults.guard('the end of a call', work)
  }
}

/** Encodes a message as JSON, or returns null if it is too large. It stops at the limit, so no huge string is built. */
function encode(message: readonly unknown[]): Buffer | null {
  let characters = 0
  const text = JSON.stringify(message, (name, value: unknown) => {
    characters += 1 + (typeof value === 'string' ? value.length : 0)
    return characters > CALL_BYTES_MAX && name !== '' ? undefined : value
  })
  return characters > CALL_BYTES_MAX || Buffer.byteLength(text) > CALL_BYTES_MAX ? null : Buffer.from(text)
}

function parse(body: Buffer): unknown[] {
  try {
    const value: unknown = JSON.parse(body.toString())
    return Array.isArray(value) ? value : []
  } catch {
    return []
  }
}
