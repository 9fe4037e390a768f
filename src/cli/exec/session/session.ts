/**
 * Shows a cluster as one Redis server, for `kv exec` and the console, whichever port or proxy the user has named. It
 * sends each request to the kind of port that its subject needs (routes.ts). The user's *choice* says what the names of
 * keys mean:
 *
 *   a number   the keys of that database: --db, SELECT, or the address is a standalone port
 *   cluster    the stored names of the cluster port: --cluster-keys
 *   auto       the address is a cluster port, and nothing was chosen: key-finder.ts decides for each key
 *
 * A server that has only one kind of port, such as Redis, gets all requests there.
 */
import {formatAddress, type Address} from '../../../base/address.ts'
import {LEVEL_10} from '../../../base/feature-level.ts'
import {waitingCommand} from '../../../client/commands/command.ts'
import {isError, type Reply} from '../../../client/protocol/reply.ts'
import {KvError} from '../../../errors.ts'
import {askAllMasters, isAboutAllKeys} from './all-keys.ts'
import {askBothKinds} from './both-kinds.ts'
import {configSet} from './config-set.ts'
import {KeyFinder, type Reach} from './key-finder.ts'
import {isLogin, logIn} from './login.ts'
import {Ports, type PortsOptions} from './ports.ts'
import {indexOf, patternOf, subjectOf} from './routes.ts'
import {sendSplit} from './split-request.ts'
import type {RoutedReply} from '../../../client/routing/router.ts'
import type {DataTarget} from '../../connection/data-target.ts'
import type {PortSession} from './port-session.ts'
import type {Request} from './request.ts'

export type Choice = number | 'cluster' | 'auto'

export interface SessionOptions extends Pick<PortsOptions, 'retryMs' | 'replyTimeoutMs'> {
  readonly note: (text: string) => void
}

export interface Answer extends RoutedReply {
  /** The number of masters whose replies were merged, if there were several. */
  readonly masterCount?: number
}

const CHOOSE = 'Choose with --db 0 or --cluster-keys. In the console, type select 0 or select cluster.'

export class Session {
  readonly ports: Ports
  readonly #finder: KeyFinder
  readonly #note: (text: string) => void
  readonly #namesZero: boolean
  #choice: Choice
  #isNodeNamed: boolean
  /** MULTI was typed, and no command since. The next one decides where the transaction runs. */
  #isMultiPending = false
  /** The transaction has failed. Its remaining commands are refused, so that they do not run without it. */
  #isAborted = false
  /** The port of the last request with keys, for WAIT. */
  #lastUsed: PortSession | undefined

  /** Errors: E_CONNECT and related codes if no seed answers; E_USAGE if the choice is impossible there. */
  static async open(target: DataTarget, {note, ...limits}: SessionOptions): Promise<Session> {
    const onSwitch = (from: Address, to: Address): void =>
      note(`${formatAddress(from)} does not answer any more; asking ${formatAddress(to)} now.`)
    const ports = await Ports.connect(target.seeds, {...limits, access: target.access, onSwitch})
    const session = new Session(ports, target, note)
    try {
      if (target.isClusterKeys) await session.#chooseCluster()
      else if (target.db !== undefined) await session.#chooseDatabase(target.db)
      return session
    } catch (error) {
      await ports.close()
      throw error
    }
  }

  private constructor(ports: Ports, target: DataTarget, note: (text: string) => void) {
    this.ports = ports
    this.#note = note
    this.#finder = new KeyFinder(ports, note)
    this.#choice = ports.given.isStandalone ? 0 : 'auto'
    this.#isNodeNamed = target.isNodeNamed ?? false
    this.#namesZero = target.namesZero ?? false
  }

  get home(): Address {
    return this.ports.given.home
  }

  get choice(): Choice {
    return this.#choice
  }

  /** The keys that names refer to, as of the last `look`. */
  get reach(): Reach {
    if (this.#choice === 'auto') return this.#finder.reach ?? 'cluster'
    return this.#choice === 'cluster' ? 'cluster' : 'standalone'
  }

  /** The database that FLUSHDB empties, once `checkFlush` has passed. Undefined: the keys of the cluster port. */
  get flushedDatabase(): number | undefined {
    return typeof this.#choice === 'number' ? this.#choice : this.reach === 'cluster' ? undefined : 0
  }

  /** True from WATCH or MULTI until the end of the transaction. */
  get isPinned(): boolean {
    return this.#isMultiPending || this.#isAborted || this.#pinned !== undefined
  }

  get isInTransaction(): boolean {
    return this.#isMultiPending || this.#isAborted || this.ports.open.some((port) => port.hasBegunTransaction)
  }

  /** Replaces a home that has failed, and refreshes what is known about the cluster. */
  async look(): Promise<void> {
    await Promise.all(this.ports.open.map((port) => port.look()))
    await (this.#choice === 'auto' ? this.#finder.census() : this.ports.readLayout()).catch((error: unknown) => {
      // The next request reports it.
      if (!(error instanceof KvError)) throw error
    })
  }

  /** Like `look`, but `reach` may also shrink again. That suits a person, who sees it in the prompt, but no script. */
  lookAfresh(): Promise<void> {
    this.#finder.forget()
    return this.look()
  }

  /** Makes another node the home. Errors: those of `Connection.connect`. */
  async use(address: Address): Promise<void> {
    const {ports} = this
    const member = ports.memberAt(address)
    for (const port of ports.open) {
      const own = member && ports.addressOf(member, port.isStandalone ? 'standalone' : 'cluster')
      if (own || port === ports.given) await port.use(own ?? address)
    }
    this.#isNodeNamed = true
    await ports.readLayout()
  }

  /**
   * `signal`: a blocking request then waits on its own connection, until the signal ends it. Errors: as
   * `PortSession.send`; E_REFUSED or E_USAGE if it is unclear which keys the request means.
   */
  async send(request: Request, signal?: AbortSignal): Promise<Answer> {
    const {name, texts} = request
    if (this.isPinned || name === 'MULTI') return this.#sendInTransaction(request)
    if (name === 'SELECT') return this.#select(request)
    if (name === 'CONFIG' && texts[1] === 'SET') return configSet(request, this.ports, this.#note)
    if (isLogin(request)) return logIn(request, this.ports)
    if (name === 'FLUSHDB') await this.checkFlush()
    if (isAboutAllKeys(name) || name === 'FT._LIST') return this.#sendAboutAll(request)
    const {port, portOfKey} = await this.#place(request)
    const split = sendSplit(request, portOfKey)
    if (split) return split
    requireOnePort(request, port, portOfKey)
    const waiting = signal && waitingCommand(request.words)
    return this.#afterSelect(port, await (waiting ? port.wait(waiting, signal) : port.send(request)))
  }

  /** As `Ports.sendToHomeNode`. Errors: also those of `checkFlush`. */
  async sendToHomeNode(request: Request): Promise<Answer> {
    if (request.name === 'FLUSHDB') await this.checkFlush(true)
    return this.ports.sendToHomeNode(request)
  }

  /** The port that the request would go to. Errors: as `send`. */
  async portFor(request: Request): Promise<PortSession> {
    return (await this.#place(request)).port
  }

  /** The cluster ports, or else the port that the user named. */
  async clusterPorts(): Promise<PortSession> {
    return (await this.ports.of('cluster')) ?? this.ports.given
  }

  /**
   * Refuses a FLUSHDB that could delete other keys than the user means. `isOnNode`: it goes to a cluster port, whatever
   * the choice. Errors: E_REFUSED.
   */
  async checkFlush(isOnNode = false): Promise<void> {
    const {ports} = this
    const choice = isOnNode ? 'cluster' : this.#choice
    if (typeof choice === 'number' || !ports.given.isKv) return
    const reach = choice === 'auto' ? (await this.#finder.census()).reach : 'cluster'
    if (reach === 'standalone' || (reach === 'both' && this.#namesZero)) return
    const layout = await ports.readLayout()
    if (layout?.members.every(({standalonePort}) => !standalonePort)) return
    if (choice === 'cluster' && (layout?.level ?? 0) >= LEVEL_10) return
    const why =
      reach === 'both'
        ? 'This cluster has keys outside database 0 that cluster clients use, so FLUSHDB could mean either.'
        : 'On this cluster port, FLUSHDB could empty other databases too.'
    const wider = reach === 'both' ? 'To empty both, add --cluster-keys.' : 'To empty everything, send FLUSHALL.'
    const hint = `To empty database 0, add --db 0 or type select 0. ${wider}`
    throw new KvError('E_REFUSED', `${why} Nothing was deleted.`, hint)
  }

  /** Discards the open transaction, if there is one. As in Redis, its EXEC then fails. */
  abortTransaction(): void {
    if (!this.isInTransaction) return
    this.#pinned?.endTransaction()
    this.#isMultiPending = false
    this.#isAborted = true
  }

  close(): Promise<void> {
    return this.ports.close()
  }

  /** Closes without waiting for replies. */
  cut(): void {
    for (const port of this.ports.open) port.cut()
  }

  get #pinned(): PortSession | undefined {
    return this.ports.open.find((port) => port.isPinned)
  }

  async #standalonePorts(): Promise<PortSession> {
    return (await this.ports.of('standalone')) ?? this.ports.given
  }

  /** The port for a request that uses the database but names no key. */
  async #databasePort(): Promise<PortSession> {
    const reach = this.#choice === 'auto' ? (await this.#finder.census()).reach : this.reach
    return reach === 'standalone' ? this.#standalonePorts() : this.clusterPorts()
  }

  /** `preferred`: the port for keys that do not exist yet, if the other keys do not decide it. */
  async #place(request: Request, preferred?: PortSession): Promise<{port: PortSession; portOfKey: PortSession[]}> {
    if (request.keys.length === 0) return {port: preferred ?? (await this.#portWithoutKeys(request)), portOfKey: []}
    if (this.#choice !== 'auto') {
      const port = (this.#lastUsed = await this.#databasePort())
      return {port, portOfKey: request.keys.map(() => port)}
    }
    const places = await this.#finder.placesOf(request.keys)
    const {given} = this.ports
    const standalone = places.some(({kind}) => kind === 'standalone') ? await this.#standalonePorts() : given
    const portOf = ({kind}: (typeof places)[number]): PortSession => (kind === 'cluster' ? given : standalone)
    const known = places.find(({isNew}) => !isNew)
    const port = (this.#lastUsed = known ? portOf(known) : (preferred ?? portOf(places[0]!)))
    return {port, portOfKey: places.map((place) => (place.isNew ? port : portOf(place)))}
  }

  async #portWithoutKeys(request: Request): Promise<PortSession> {
    const subject = subjectOf(request)
    const index = subject === 'index' && this.#choice === 'auto' ? indexOf(request) : undefined
    if (index) return (await this.ports.of((await this.#finder.placeOfIndex(index)).kind))!
    if (request.name.startsWith('WAIT') && this.#lastUsed) return this.#lastUsed
    if (subject === 'index' || subject === 'listing' || subject === 'database') return this.#databasePort()
    if (subject === 'cluster') return this.clusterPorts()
    if (typeof this.#choice === 'number') return this.#standalonePorts()
    if (this.#choice === 'cluster') return request.name === 'SELECT' ? this.#standalonePorts() : this.clusterPorts()
    const isOfAll = subject === 'numbered' || (subject === 'server' && !this.#isNodeNamed)
    return isOfAll ? this.#standalonePorts() : this.ports.given
  }

  async #sendAboutAll(request: Request): Promise<Answer> {
    const {name, words} = request
    const {given} = this.ports
    const port = await this.#portForAll(request)
    if (port === 'both') {
      const both = {cluster: given, standalone: await this.#standalonePorts(), finder: this.#finder}
      return {reply: await askBothKinds(request, both), from: this.home}
    }
    if (!port.isStandalone) await port.look()
    const addresses = port.masters
    if (addresses.length < 2 || name === 'FT._LIST') return port.send(request)
    const ask = async (address: Address, args: Parameters<PortSession['sendTo']>[1]): Promise<Reply> =>
      (await port.sendTo(address, args)).reply
    return {reply: await askAllMasters(words, {addresses, ask}), from: port.home, masterCount: addresses.length}
  }

  async #portForAll(request: Request): Promise<PortSession | 'both'> {
    const {name} = request
    // Each node saves only its own buckets.
    if (name.endsWith('SAVE')) return this.clusterPorts()
    if (this.#choice !== 'auto') return this.#databasePort()
    const {reach} = await this.#finder.census()
    const pattern = patternOf(request)
    if (reach === 'cluster' || (pattern && this.#finder.isTagged(pattern))) return this.ports.given
    if (reach === 'standalone' || name === 'FLUSHDB') return this.#standalonePorts()
    return name === 'FLUSHALL' ? this.ports.given : 'both'
  }

  async #sendInTransaction(request: Request): Promise<Answer> {
    const {name, keys} = request
    if (this.#isAborted) return {reply: this.#replyAfterAbort(name), from: this.home}
    const pinned = this.#pinned
    if (!pinned && (name === 'MULTI' || name === 'DISCARD')) {
      const isNested = name === 'MULTI' && this.#isMultiPending
      this.#isMultiPending = name === 'MULTI'
      return {reply: isNested ? {kind: 'error', text: 'ERR MULTI calls can not be nested'} : 'OK', from: this.home}
    }
    const {isInTransaction} = this
    const isFirst = this.#isMultiPending
    this.#isMultiPending = false
    try {
      if (name === 'FLUSHDB') await this.checkFlush()
      const isFree = keys.length === 0 && !pinned && !['numbered', 'index'].includes(subjectOf(request))
      const {port, portOfKey} = await this.#place(request, isFree ? await this.#databasePort() : pinned)
      requireOnePort(request, pinned ?? port, portOfKey)
      if ((name === 'FLUSHDB' || name === 'SELECT') && !port.isStandalone && this.reach !== 'cluster')
        throw new KvError('E_USAGE', `${name} cannot be part of a transaction on the cluster port's keys.`, CHOOSE)
      if (isFirst) await port.begin(keys[0])
      return this.#afterSelect(port, await port.send(request))
    } catch (error) {
      this.#pinned?.endTransaction()
      this.#isAborted = (isInTransaction || name === 'MULTI') && name !== 'EXEC' && name !== 'DISCARD'
      throw error
    }
  }

  #replyAfterAbort(name: string): Reply {
    this.#isAborted = name !== 'EXEC' && name !== 'DISCARD'
    if (name === 'DISCARD') return 'OK'
    const next = name === 'EXEC' ? '' : ' Type DISCARD to go on.'
    return {kind: 'error', text: `EXECABORT Transaction discarded because of previous errors.${next}`}
  }

  /** Follows a SELECT in a transaction, or a RESET. */
  #afterSelect(port: PortSession, answer: RoutedReply): RoutedReply {
    if (port.isStandalone && (port.db !== 0 || typeof this.#choice === 'number')) this.#choice = port.db
    return answer
  }

  async #select(request: Request): Promise<Answer> {
    if (request.texts[1] === 'CLUSTER' && request.words.length === 2) {
      await this.#chooseCluster()
      return {reply: 'OK', from: this.home}
    }
    const port = await this.ports.retry('standalone')
    // A cluster without standalone ports accepts SELECT 0, as a Redis cluster does.
    if (!port && (request.texts[1] !== '0' || this.#hasStandalonePorts) && this.ports.given.isKv)
      throw this.#noStandalonePort(request.texts[1] ?? '0')
    const answer = await (port ?? this.ports.given).send(request)
    if (port && !isError(answer.reply)) this.#choice = port.db
    return answer
  }

  /** Errors: E_USAGE. */
  async #chooseDatabase(db: number): Promise<void> {
    const port = await this.ports.of('standalone')
    if (!port) throw this.#noStandalonePort(db)
    // A user may lack the permission for SELECT.
    if (db !== 0) {
      port.reopen({db})
      await port.use(port.home)
    }
    this.#choice = db
  }

  /** Errors: E_USAGE. */
  async #chooseCluster(): Promise<void> {
    if (!(await this.ports.retry('cluster'))) {
      const text = `${formatAddress(this.home)} is a standalone port, and no cluster port of it can be reached.`
      throw new KvError('E_USAGE', text, "Name a node's cluster port with --node.")
    }
    for (const port of this.ports.open) if (port.isStandalone && port.db !== 0) port.reopen({db: 0})
    this.#choice = 'cluster'
  }

  get #hasStandalonePorts(): boolean {
    return this.ports.addresses('standalone').length > 0
  }

  #noStandalonePort(db: number | string): KvError {
    const text = `Database ${db} needs a standalone port, and the cluster of ${formatAddress(this.home)} has none`
    return this.#hasStandalonePorts
      ? new KvError('E_USAGE', `${text} that can be reached from here.`, 'Name one, or a proxy, with --node.')
      : new KvError(
          'E_USAGE',
          `${text}.`,
          'Start its nodes with `kv node start --standalone-port 6379`, or name no database.',
        )
  }
}

/** Errors: E_USAGE. */
function requireOnePort({name}: Request, port: PortSession, portOfKey: readonly PortSession[]): void {
  if (portOfKey.every((one) => one === port)) return
  const text = `${name} would mix keys of database 0 and of the cluster port in one command or transaction.`
  throw new KvError('E_USAGE', `${text} Nothing was done.`, CHOOSE)
}
