/**
 * The client's current map from buckets to servers, and its links to them.
 *
 * It has three sources: `CLUSTER SLOTS` from any node that answers (at the start and after errors), `MOVED`, which
 * corrects one bucket, and `SMIGRATED` pushes, which live nodes send after a move or failover. Waiting operations are
 * told of every change. A stale map only costs time, because the wrong node replies `MOVED`.
 *
 * A hung node may accept the request for the map and never answer. So after a moment the next node is asked too, and
 * the first answer wins.
 *
 * Each standalone port claims all buckets. The client uses one until it fails or replies CLUSTERDOWN, so that calls
 * stay in order.
 */
import {formatAddress, type Address} from '../../base/address.ts'
import {ConnectionSet} from '../connection/connection-set.ts'
import {ClientError, type ReplyError} from '../errors.ts'
import {ServerLink} from '../connection/server-link.ts'
import {emptyMap, parseMigrated, parseSlots, parseMoved, type SlotMap} from './slot-map.ts'
import {classify, type Failure} from './retry.ts'
import type {Connection} from '../connection/connection.ts'
import type {Settings} from '../options.ts'
import type {Push} from '../protocol/reply.ts'

/** Bucket maps are asked for at most once in this time. */
const CLIENT_REFRESH_INTERVAL_MS = 50
/** If a node does not send the bucket map in this time, another one is asked as well. */
const CLIENT_REFRESH_HEDGE_MS = 250

export class Topology {
  /** Called after every change of the map. */
  onChange: () => void = () => undefined
  readonly seeds: readonly ServerLink[]
  readonly connections: ConnectionSet
  readonly #settings: Settings
  readonly #links = new Map<string, ServerLink>()
  #map: SlotMap = emptyMap()
  /** The links of the map's masters, by their index there. */
  #masters: readonly ServerLink[] = []
  /** The masters that have a bucket; undefined until `serving` computes it. */
  #serving: ReadonlySet<ServerLink> | undefined
  #refreshing: Promise<void> | undefined
  #refreshedMs = -Infinity
  #timer: NodeJS.Timeout | undefined
  /** Standalone ports that could not reach the database. */
  readonly #shunned = new Set<ServerLink>()
  #turn = 0
  #isClosed = false

  constructor(seeds: readonly Address[], settings: Settings) {
    this.#settings = settings
    this.connections = new ConnectionSet(settings)
    this.seeds = seeds.map((seed) => this.linkTo(seed))
  }

  get map(): SlotMap {
    return this.#map
  }

  get masters(): readonly ServerLink[] {
    return this.#masters
  }

  get isStandalone(): boolean {
    return this.#map.isStandalone
  }

  /** The masters that have a bucket. */
  get serving(): ReadonlySet<ServerLink> {
    return (this.#serving ??= new Set([...this.#map.servingIndexes()].map((index) => this.#masters[index]!)))
  }

  get isClosed(): boolean {
    return this.#isClosed
  }

  /** Where a command for this bucket goes now. Negative: any node will do. */
  linkFor(bucket: number): ServerLink | undefined {
    return bucket < 0 ? this.anyone() : this.ownerOf(bucket)
  }

  /** The link to the master of the bucket; undefined if no node is known to serve it. */
  ownerOf(bucket: number): ServerLink | undefined {
    return this.#masters[this.#map.ownerIndexOf(bucket)]
  }

  /** A link to any node, round robin. Prefers nodes that are connected and have buckets. */
  anyone(): ServerLink {
    if (this.isStandalone) return this.#masters[0]!
    const links = this.#known()
    const open = links.filter(({connection}) => connection)
    const serving = open.filter((link) => this.serving.has(link))
    const healthy = links.filter(({isFailed}) => !isFailed)
    const candidates = [serving, open, healthy, links].find(({length}) => length > 0)!
    return candidates[this.#turn++ % candidates.length]!
  }

  linkTo(address: Address): ServerLink {
    const name = formatAddress(address)
    const known = this.#links.get(name)
    if (known) return known
    const link = new ServerLink(address, this.#settings, this.connections, {
      onPush: (push) => this.#takePush(push),
      onLost: () => this.refreshSoon(),
    })
    this.#links.set(name, link)
    return link
  }

  /** A request on this connection was not answered in time. */
  suspect(connection: Connection): void {
    this.#links.get(formatAddress(connection.address))?.suspect(connection)
  }

  /** Classifies an error reply, and learns from it where the next try should go. */
  learnFrom(error: ReplyError, connection: Connection): Failure {
    const failure = classify(error)
    if (failure === 'not-executed') this.shun(connection)
    if (failure !== 'redirected') return failure
    return this.follow(error.message, connection.address) ? failure : 'final'
  }

  /**
   * The server of this connection cannot serve now; a standalone port may be cut off from its cluster, so the next
   * refresh prefers another one.
   */
  shun({address}: Connection): void {
    if (!this.isStandalone) return
    const link = this.linkTo(address)
    if (this.seeds.every((seed) => seed === link || seed.isFailed || this.#shunned.has(seed))) this.#shunned.clear()
    this.#shunned.add(link)
  }

  /** If this error reply of the node `from` is a `MOVED`, corrects the map and returns the new master. */
  follow(text: string, from: Address): Address | undefined {
    const moved = parseMoved(text, from)
    if (!moved) return undefined
    const {bucket, to} = moved
    // When many requests are redirected at once, the first one has already corrected the map.
    if (this.ownerOf(bucket) !== this.linkTo(to)) this.#use(this.#map.withOwner(bucket, to))
    this.refreshSoon()
    return to
  }

  /** Asks for the map. Errors: those of the last node that was asked, if none answers. */
  refresh(): Promise<void> {
    return (this.#refreshing ??= this.#ask().finally(() => {
      this.#refreshing = undefined
      this.#refreshedMs = performance.now()
    }))
  }

  /**
   * Refreshes the map in the background, at most once per CLIENT_REFRESH_INTERVAL_MS. A failure leaves the map as it
   * is.
   */
  refreshSoon(): void {
    if (this.#isClosed || this.#timer) return
    const waitMs = this.#refreshedMs + CLIENT_REFRESH_INTERVAL_MS - performance.now()
    const refresh = (): void => {
      this.#timer = undefined
      if (!this.#isClosed) this.refresh().catch(() => undefined)
    }
    if (waitMs <= 0 && !this.#refreshing) refresh()
    else this.#timer = setTimeout(refresh, Math.max(waitMs, 1)).unref()
  }

  /** Ends every connection, each when it has answered what was sent on it. Never throws, and takes a bounded time. */
  async close(): Promise<void> {
    this.#stop()
    await this.connections.close()
  }

  /** Ends every connection at once. */
  cut(): void {
    this.#stop()
    this.connections.cut()
  }

  #stop(): void {
    this.#isClosed = true
    clearTimeout(this.#timer)
  }

  /** Asks the nodes for the map one after the other, and resolves at the first answer. */
  #ask(): Promise<void> {
    // Connected nodes come first. Failed and shunned ones come last.
    const rank = (link: ServerLink): number =>
      this.#shunned.has(link) ? 3 : link.connection ? 0 : link.isFailed ? 2 : 1
    const candidates = this.#known().sort((a, b) => rank(a) - rank(b))
    const shift = this.#turn++ % Math.max(1, candidates.filter((link) => rank(link) === 0).length)
    candidates.push(...candidates.splice(0, shift))
    return new Promise((resolve, reject) => {
      let next = 0
      let running = 0
      let isDone = false
      const askNext = (): void => {
        const link = candidates[next++]
        if (isDone || !link) return
        running++
        const hedge = setTimeout(askNext, CLIENT_REFRESH_HEDGE_MS)
        this.#askOne(link)
          .then(
            () => {
              isDone = true
              resolve()
            },
            (error: Error) => {
              running--
              askNext()
              if (running === 0) reject(error)
            },
          )
          .finally(() => clearTimeout(hedge))
      }
      askNext()
    })
  }

  async #askOne(link: ServerLink): Promise<void> {
    const connection = await link.connect()
    let map: SlotMap
    try {
      map = parseSlots(await connection.send(['CLUSTER', 'SLOTS']), link.address)
    } catch (error) {
      if (error instanceof ClientError && error.code === 'E_TIMEOUT') link.suspect(connection)
      throw error
    }
    if (map.masters.length === 0 && this.#map.masters.length > 0) return
    const [current] = this.#masters
    // Never mix cluster ports and standalone ports: the same name means a different key on each.
    if (current && map.isStandalone !== this.isStandalone)
      throw new ClientError('E_USAGE', 'none', `${link.name} and ${current.name} are ports of different kinds.`)
    if (map.isStandalone && current?.connection && !this.#shunned.has(current)) return
    this.#use(map)
    // A tool also talks to nodes without buckets, and the console's connections have state.
    if (!this.#settings.isTool) this.#prune()
  }

  #takePush(push: Push): void {
    const moves = parseMigrated(push)
    if (!moves || moves.length === 0) return
    this.#use(moves.reduce((map, {to, buckets}) => map.withOwnerOf(buckets, to), this.#map))
  }

  #use(map: SlotMap): void {
    if (this.#isClosed) return
    this.#map = map
    this.#masters = map.masters.map((address) => this.linkTo(address))
    this.#serving = undefined
    this.onChange()
  }

  /**
   * Drops the links that are neither seeds nor masters. One that is connecting or in its backoff stays until a later
   * call.
   */
  #prune(): void {
    for (const [name, link] of this.#links) {
      if (this.#masters.includes(link) || this.seeds.includes(link) || link.isUnsettled) continue
      this.#links.delete(name)
      link.retire()
    }
  }

  #known(): ServerLink[] {
    return [...this.#links.values()]
  }
}
