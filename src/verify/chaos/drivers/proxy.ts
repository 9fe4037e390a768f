/**
 * The network between the nodes, under the tester's control. Each node reaches each peer through one of our listeners,
 * so every byte between two nodes passes through here:
 *
 *   n1 --dials--> [listener n1>n2] --dials--> n2        bytes to n2 use the link n1>n2, and bytes back use n2>n1,
 *                                                       whichever side dialled
 *
 * A link is one direction between two nodes. Effects are added to links and removed again, and a link may have several:
 *
 *   cut      nothing comes through, as when packets are dropped; afterwards the connections are broken
 *   late     the same, but afterwards everything that was on its way is delivered
 *   slow     every byte is delayed by a given time
 *   dribble  a few bytes at a time
 *
 * It stops reading from a sender when the receiver is PIPE_BYTES_MAX behind, so memory is bounded and the sender sees a
 * slow network. A close travels like any other message, so it does not cross a held link. A connect succeeds only when
 * both directions are free, like a SYN and its answer.
 */
import {once} from 'node:events'
import {connect, createServer, type Server, type Socket} from 'node:net'
import type {Address} from '../../../base/address.ts'

/** A pipe stops reading when it holds this many undelivered bytes. */
export const PIPE_BYTES_MAX = 256 * 1024
const HOST = '127.0.0.1'

export type LinkEffect =
  | {readonly kind: 'cut' | 'late'}
  | {readonly kind: 'slow'; readonly delayMs: number}
  | {readonly kind: 'dribble'; readonly bytes: number; readonly everyMs: number}

/** Names of two places; the direction is that of the bytes. */
export type LinkName = readonly [from: string, to: string]

/** A call or pipe that uses a link, and is notified when the link's effects change. */
interface Rider {
  changed(): void
  breakOff(): void
}

/** One direction between two nodes. */
class Link {
  readonly name: LinkName
  readonly effects = new Set<LinkEffect>()
  readonly riders = new Set<Rider>()

  constructor(name: LinkName) {
    this.name = name
  }

  get isHeld(): boolean {
    for (const {kind} of this.effects) if (kind === 'cut' || kind === 'late') return true
    return false
  }

  get delayMs(): number {
    let delayMs = 0
    for (const effect of this.effects) if (effect.kind === 'slow') delayMs = Math.max(delayMs, effect.delayMs)
    return delayMs
  }

  get dribble(): (LinkEffect & {kind: 'dribble'}) | null {
    for (const effect of this.effects) if (effect.kind === 'dribble') return effect
    return null
  }

  tell(): void {
    for (const rider of [...this.riders]) rider.changed()
  }
}

/** All links, and the listeners that lead over them. */
export class Network {
  readonly #links = new Map<string, Link>()
  readonly #servers: Server[] = []
  readonly #calls = new Set<Call>()

  /**
   * Opens the listener through which `from` dials `to`, and resolves to its port. `target` is where `to` really
   * listens. If all diallers share the listener, `from` is a function that names the dialler by its source address.
   * `port` is the port to listen on, or 0 for any.
   */
  async open(
    from: string | ((remoteAddress: string) => string),
    to: string,
    target: Address,
    port = 0,
  ): Promise<number> {
    const server = createServer({allowHalfOpen: true, pauseOnConnect: true, noDelay: true}, (socket) => {
      const dialler = typeof from === 'string' ? from : from(socket.remoteAddress ?? '')
      const [there, back] = [this.#link(dialler, to), this.#link(to, dialler)]
      const call = new Call(socket, target, there, back, () => this.#calls.delete(call))
      this.#calls.add(call)
      call.changed()
    })
    server.listen(port, HOST)
    await once(server, 'listening')
    this.#servers.push(server)
    const address = server.address()
    return typeof address === 'object' && address !== null ? address.port : 0
  }

  /** Applies an effect to links. Returns an idempotent function that removes it. */
  lay(effect: LinkEffect, links: readonly LinkName[]): () => void {
    const laid = links.map(([from, to]) => this.#link(from, to))
    for (const link of laid) link.effects.add(effect)
    for (const link of laid) link.tell()
    return () => {
      const ended = laid.filter((link) => link.effects.delete(effect))
      // A cut loses the bytes in flight, so its end breaks the connections. Another effect may still hold the link.
      if (effect.kind === 'cut') for (const {riders} of ended) for (const rider of [...riders]) rider.breakOff()
      for (const link of ended) link.tell()
    }
  }

  /** Removes all effects, and delivers the bytes that were held back. */
  clear(): void {
    for (const link of this.#links.values()) link.effects.clear()
    for (const link of this.#links.values()) link.tell()
  }

  /** No listener and no connection is left afterwards. */
  close(): void {
    for (const server of this.#servers.splice(0)) server.close()
    for (const call of [...this.#calls]) call.end()
  }

  /** The links that deliver nothing now. */
  heldLinks(): LinkName[] {
    return [...this.#links.values()].filter(({isHeld}) => isHeld).map(({name}) => name)
  }

  /** The nodes that a dribble is aimed at: those that all of its links have in common. */
  throttledNames(): string[] {
    const byEffect = Map.groupBy(this.#links.values(), ({dribble}) => dribble)
    byEffect.delete(null)
    return [...byEffect.values()].flatMap((links) =>
      links[0]!.name.filter((end) => links.every(({name}) => name.includes(end))),
    )
  }

  delayedLinks(): [from: string, to: string, ms: number][] {
    return [...this.#links.values()].flatMap(({name, delayMs}) => (delayMs > 0 ? [[...name, delayMs]] : []))
  }

  /** The number of connections, including those that still wait for a held link. */
  get callCount(): number {
    return this.#calls.size
  }

  #link(from: string, to: string): Link {
    const name = `${from}>${to}`
    return this.#links.getOrInsertComputed(name, () => new Link([from, to]))
  }
}

/** One proxied connection. It waits until both links are free, then dials the target and opens two pipes. */
class Call implements Rider {
  readonly #dialler: Socket
  readonly #target: Address
  readonly #there: Link
  readonly #back: Link
  readonly #gone: () => void
  #callee: Socket | null = null

  constructor(dialler: Socket, target: Address, there: Link, back: Link, gone: () => void) {
    this.#dialler = dialler
    this.#target = target
    this.#there = there
    this.#back = back
    this.#gone = gone
    there.riders.add(this)
    back.riders.add(this)
    dialler.on('error', () => undefined)
    dialler.on('close', () => this.#look())
  }

  changed(): void {
    if (this.#callee !== null || this.#dialler.destroyed || this.#there.isHeld || this.#back.isHeld) return
    const callee = connect({...this.#target, allowHalfOpen: true, noDelay: true})
    this.#callee = callee
    callee.on('error', () => undefined)
    callee.on('close', () => this.#look())
    callee.once('connect', () => {
      new Pipe(this.#dialler, callee, this.#there)
      new Pipe(callee, this.#dialler, this.#back)
    })
    // If the target refuses the connection, reset the dialler's, so that it fails as it would without the proxy.
    callee.once('close', (hadError) => hadError && callee.bytesRead === 0 && this.#dialler.resetAndDestroy())
  }

  breakOff(): void {
    // A call that has not dialled its target yet has lost nothing. It keeps trying, as a SYN would.
    if (this.#callee !== null) this.end()
  }

  end(): void {
    this.#dialler.resetAndDestroy()
    this.#callee?.resetAndDestroy()
  }

  #look(): void {
    const isOver = this.#dialler.destroyed && (this.#callee?.destroyed ?? true)
    if (!isOver) return
    this.#there.riders.delete(this)
    this.#back.riders.delete(this)
    this.#gone()
  }
}

interface Piece {
  bytes: Buffer
  readonly dueMs: number
}

/** Copies bytes from one socket to the other, subject to the effects on its link. */
class Pipe implements Rider {
  readonly #source: Socket
  readonly #sink: Socket
  readonly #link: Link
  readonly #queue: Piece[] = []
  #queuedBytes = 0
  #isBlocked = false
  #end: 'end' | 'reset' | null = null
  #timer: NodeJS.Timeout | null = null

  constructor(source: Socket, sink: Socket, link: Link) {
    this.#source = source
    this.#sink = sink
    this.#link = link
    link.riders.add(this)
    source.on('data', (chunk: Buffer) => this.#take(chunk))
    source.on('end', () => this.#finish('end'))
    source.on('close', () => this.#finish('reset'))
    sink.on('drain', () => {
      this.#isBlocked = false
      this.#pump()
    })
    sink.on('close', () => this.#leave())
    this.changed()
  }

  changed(): void {
    this.#stopTimer()
    this.#pump()
  }

  breakOff(): void {
    this.#source.resetAndDestroy()
    this.#sink.resetAndDestroy()
  }

  #take(chunk: Buffer): void {
    this.#queue.push({bytes: chunk, dueMs: performance.now() + this.#link.delayMs})
    this.#queuedBytes += chunk.length
    this.#pump()
  }

  #finish(how: 'end' | 'reset'): void {
    // Keep the first ending: a stream that ended gracefully has sent everything, so its later close changes nothing.
    this.#end ??= how
    this.#pump()
  }

  #leave(): void {
    this.#stopTimer()
    this.#link.riders.delete(this)
    this.#queue.length = 0
    // The opposite pipe passes the close on to the sender, when its link allows. Until then, stop reading.
    this.#source.pause()
  }

  #pump(): void {
    if (this.#sink.destroyed) return
    if (!this.#link.isHeld) this.#deliver()
    const isFull = this.#link.isHeld || this.#queuedBytes >= PIPE_BYTES_MAX
    if (isFull) this.#source.pause()
    else if (this.#source.isPaused()) this.#source.resume()
    const isDone = this.#end !== null && this.#queue.length === 0 && !this.#link.isHeld
    if (!isDone) return
    if (this.#end === 'end') this.#sink.end()
    else this.#sink.resetAndDestroy()
  }

  #deliver(): void {
    while (!this.#isBlocked && this.#timer === null) {
      const piece = this.#queue[0]
      if (!piece) return
      const waitMs = piece.dueMs - performance.now()
      if (waitMs > 0) return this.#wait(waitMs)
      const {dribble} = this.#link
      const bytes = dribble ? piece.bytes.subarray(0, dribble.bytes) : piece.bytes
      piece.bytes = piece.bytes.subarray(bytes.length)
      if (piece.bytes.length === 0) this.#queue.shift()
      this.#queuedBytes -= bytes.length
      this.#isBlocked = !this.#sink.write(bytes)
      if (dribble && this.#queue.length > 0) this.#wait(dribble.everyMs)
    }
  }

  #wait(ms: number): void {
    if (this.#timer) return
    this.#timer = setTimeout(() => {
      this.#timer = null
      this.#pump()
    }, Math.ceil(ms))
  }

  #stopTimer(): void {
    if (this.#timer) clearTimeout(this.#timer)
    this.#timer = null
  }
}
