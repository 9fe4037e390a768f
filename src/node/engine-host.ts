/** Implements the engine's `Host` with real sockets, the ticker, the process and the savefile. */
import {randomBytes} from 'node:crypto'
import type {Address} from '../base/address.ts'
import type {
  Host,
  HostFacts,
  ServerCall,
  ServerReplies,
  ShutdownOptions,
  LogPage,
  ProcessSetting,
  ShutdownResult,
  SaveEnding,
} from '../core/execution/host.ts'
import type {UsersFile} from '../core/execution/acl/users-file.ts'
import type {ReplyWriter} from '../resp/reply-writer.ts'
import type {Session} from '../core/execution/session/session.ts'
import {EXIT} from '../errors.ts'
import {logFault} from './fault-log.ts'
import {memoryUse} from './runtime/memory-use.ts'
import {SYSTEM, cpuFacts, memoryFacts} from './runtime/process-facts.ts'
import {isExposed} from './security/exposure.ts'
import {SaveTimes} from './savefile/save-times.ts'
import {Threads} from '../threads/threads.ts'
import {RdbTransfers} from './clients/rdb-transfers.ts'
import {ServerCalls} from './clients/server-calls.ts'
import {processSettings} from './settings.ts'
import {NOTE_MESSAGE, writeNote} from '../core/routing/stream-protocol.ts'
import {usersFileOf} from './security/users-file.ts'
import {ERR_SAVING} from '../core/execution/backup/saves.ts'
import type {ClientLimits} from '../protocol/client-limits.ts'
import type {RdbWish} from '../rdb/order.ts'
import type {ClientServer} from './clients/server.ts'
import type {DataLog} from './journal/data-log.ts'
import type {JournalFolder} from './journal/journal-folder.ts'
import type {LogPlace} from '../datalog/types.ts'
import type {NodeLog} from './log.ts'
import type {NodeOptions} from './options.ts'
import type {Saver} from './savefile/saver.ts'
import type {Ticker} from './runtime/ticker.ts'

const NO_SAVEFILE = 'ERR this node has no place to save to: start it without --memory-only'
const NO_LOG = 'ERR this node would not read a savefile at its next start: first type kv cluster fsync everysec'

/** The parts of the node that can be created only after the engine. */
export interface HostParts {
  readonly server: ClientServer
  readonly ticker: Ticker
  /** Writes the file named by --save-file. Null without that flag. */
  readonly saver: Saver | null
  /** The saver for SAVE and BGSAVE: `saver` if there is one, otherwise one that writes to the data dir. */
  readonly dumper: Saver | null
  /** Joins the cluster of the node at this address. Errors: E_JOIN. */
  readonly meet: (address: Address) => Promise<void>
  readonly dataLog: DataLog | null
  readonly journal: JournalFolder | null
  /** Handles a client's SHUTDOWN. Resolves with an error text if the node keeps running. */
  readonly shutdown: (options: ShutdownOptions) => Promise<ShutdownResult>
}

type ClusterPast = () => Pick<HostFacts, 'othersAt' | 'hasLeft'>

export class EngineHost implements Host {
  readonly #options: NodeOptions
  readonly #log: NodeLog
  /** When the node started, in Unix ms. It is shifted when the wall clock is set, so that the uptime stays right. */
  #startedAt = Date.now()
  readonly #runId = randomBytes(20).toString('hex')
  #parts: HostParts | null = null
  #settings: ReadonlyMap<string, ProcessSetting> | null = null
  readonly #saveTimes = new SaveTimes()
  readonly #serverCalls = new ServerCalls()
  readonly #rdbTransfers: RdbTransfers
  readonly usersFile: UsersFile | null
  readonly scriptThreads = new Threads({
    requestWork: () => this.requestWork(),
    failed: (error) => this.#log.error({error: String(error)}, 'the thread of a script has died, or did not start'),
  })
  readonly secretBytes = randomBytes
  readonly unixMs = (): number => Date.now()
  address = {host: '', port: 0}
  peerPort = 0
  #past: ClusterPast = () => ({})

  constructor(options: NodeOptions, log: NodeLog) {
    this.#options = options
    this.#log = log
    this.#rdbTransfers = new RdbTransfers(options.rdbProgram, log)
    this.usersFile = usersFileOf(options)
  }

  /** Called when the wall clock was set. `stepMs` is positive for a jump forward, and negative for a jump back. */
  readonly clockSet = (stepMs: number): void => {
    this.#startedAt += stepMs
    const way = stepMs > 0 ? 'forward: keys expire that much earlier' : 'back: keys expire that much later'
    this.#log.warn({ms: Math.abs(stepMs)}, `the wall clock was set ${way}`)
  }

  connect(parts: HostParts): void {
    this.#parts = parts
  }

  get #live(): HostParts {
    if (!this.#parts) throw new Error('the engine ran before its host was connected')
    return this.#parts
  }

  complete(session: Session, write: (out: ReplyWriter) => void): void {
    this.#live.server.find(session)?.complete(write)
  }

  completeWith(session: Session, pieces: readonly Buffer[]): void {
    this.#live.server.find(session)?.completeWith(pieces)
  }

  wake(session: Session): void {
    // Defer the wake-up, because the engine is still executing and must not be re-entered.
    setImmediate(() => this.#live.server.find(session)?.wake())
  }

  push(session: Session, write: (out: ReplyWriter) => void): void {
    this.#live.server
      .find(session)
      ?.push(session.entryNode === '' ? write : (out) => writeNote(out, NOTE_MESSAGE, write))
  }

  requestWork(): void {
    this.#parts?.ticker.requestWork()
  }

  shutdown(session: Session, options: ShutdownOptions, done: (result: ShutdownResult) => void): string | null {
    const {server, saver, journal} = this.#live
    if (options.mode === 'save' && !saver && !journal?.isOn) return journal ? NO_LOG : NO_SAVEFILE
    const connection = server.find(session)
    if (connection) connection.awaitsStop = true
    void this.#live.shutdown(options).then((result) => {
      if (connection) connection.awaitsStop = false
      done(result)
      if ('report' in result) connection?.end()
    })
    return null
  }

  meet(host: string, port: number, done: (error: string | null) => void): void {
    this.#live.meet({host, port}).then(
      () => done(null),
      (error: unknown) => done(`ERR ${messageOf(error)}`),
    )
  }

  readLog(from: LogPlace, bytes: number, done: (page: LogPage | string) => void): string | null {
    const {dataLog} = this.#live
    dataLog?.read(from, bytes).then(done, (error: unknown) => done(`ERR ${messageOf(error)}`))
    return dataLog ? null : 'ERR this node keeps no data log'
  }

  save(done: (error: string | null) => void, ending?: SaveEnding): string | null {
    const {dumper: saver} = this.#live
    if (!saver) return NO_SAVEFILE
    if (saver.isDone) return 'ERR the node is stopping, and all of its data is saved'
    if (!saver.maySave) return 'ERR this node is not part of its cluster yet, and has nothing to save'
    if (saver.isSaving) return ERR_SAVING
    this.#saveTimes.of(saver.save('snapshot', false, {ending})).then(
      () => {
        this.#log.info({file: saver.path}, 'saved')
        done(null)
      },
      (error: unknown) => {
        this.#log.error({file: saver.path, error: messageOf(error)}, 'the save failed')
        done(`ERR ${messageOf(error)}`)
      },
    )
    return null
  }

  sendRdb(session: Session, wish: RdbWish, done: () => void): void {
    const {server} = this.#live
    const connection = server.find(session)
    if (!connection) return done()
    const order = () => ({
      ...wish,
      node: this.address,
      tls: server.certificates?.current,
      nodeBytes: memoryUse().rss,
    })
    void this.#rdbTransfers.send(connection, order).then(done)
  }

  rewriteLog(): string | null {
    return this.#live.journal!.rewrite()
  }

  callServer(call: ServerCall, done: (replies: ServerReplies) => void): void {
    this.#serverCalls.call(call, done)
  }

  *sessions(): Iterable<Session> {
    for (const {session} of this.#parts?.server.connections.values() ?? []) if (!session.isGone) yield session
  }

  get clientLimits(): ClientLimits {
    const {outputLimits, idleTimeoutS, clientMemory, engine} = this.#live.server
    const {normal, pubsub} = outputLimits
    const inputBytes = engine.restrictions.requestBytesMax
    return {normal, pubsub, idleMs: idleTimeoutS * 1000, totalBytes: clientMemory.limitBytes, inputBytes}
  }

  openTunnel(session: Session): boolean {
    return this.#live.server.proxyTunnels.open(session)
  }

  close(session: Session): void {
    this.#live.server.find(session)?.kill()
  }

  /** Sets this node's client address and peer port. `past` supplies the last known addresses of the other nodes. */
  place(address: Address, peerPort: number, past: ClusterPast): void {
    this.address = address
    this.peerPort = peerPort
    this.#past = past
  }

  cpuMs(): number {
    const {user, system} = process.threadCpuUsage()
    return (user + system) / 1000
  }

  fault(error: unknown, place: string): void {
    logFault(this.#log, error, place)
  }

  exit(reason: string): void {
    this.#log.error({reason}, 'the node exits without saving: start it again')
    process.exit(EXIT.failed)
  }

  log(level: 'debug' | 'info' | 'warn', text: string, topic = 'script'): void {
    this.#log[level]({text}, topic)
  }

  facts(): HostFacts {
    const {server, ticker, saver, dumper, journal} = this.#live
    const {certificates} = server
    return {
      processId: process.pid,
      runId: this.#runId,
      host: this.address.host,
      port: this.address.port,
      standalonePort: server.ports.standalonePort,
      sentinelPort: server.ports.sentinelPort,
      replicaPort: server.ports.replicaPort,
      peerPort: this.peerPort,
      isReachable: isExposed(this.#options),
      hasSecret: this.#options.secret !== undefined,
      ...(certificates && {tls: {isOnly: certificates.settings.isOnly, expiresAt: certificates.expiresAt}}),
      ...this.#past(),
      startedAt: this.#startedAt,
      system: SYSTEM,
      memory: memoryFacts,
      cpu: cpuFacts,
      connectionsReceived: server.received,
      connectionsRejected: server.rejected,
      connectionsTooSlow: server.tooSlow,
      connectionsEvicted: server.clientMemory.evictedCount,
      maxClients: server.maxClients,
      bytesIn: server.bytesIn,
      bytesOut: server.bytesOut,
      bytesInPerSecond: server.rateIn.perSecond,
      bytesOutPerSecond: server.rateOut.perSecond,
      operationsPerSecond: Math.round(ticker.operations.perSecond),
      loopCycles: ticker.loop.cycles,
      loopBusyUs: ticker.loop.busyUs,
      loopCyclesPerSecond: ticker.loop.cyclesPerSecond,
      loopBusyUsPerCycle: ticker.loop.busyUsPerCycle,
      executable: process.execPath,
      saveFile: saver?.path ?? '',
      dataDir: this.#options.dataDir ?? '',
      ...(journal && {ownLog: journal.facts}),
      ...(journal?.loading && {loading: journal.loading}),
      isSaving: dumper?.isSaving ?? false,
      lastSaveAt: Math.floor((dumper?.lastSaveAt ?? this.#startedAt) / 1000),
      lastSaveOk: dumper?.lastSaveOk ?? true,
      changesSinceSave: dumper?.changesSinceSave ?? 0,
      saves: this.#saveTimes.count,
      lastSaveTookS: this.#saveTimes.lastS,
      thisSaveTakesS: this.#saveTimes.currentS,
    }
  }

  get settings(): ReadonlyMap<string, ProcessSetting> {
    const {server, saver} = this.#live
    return (this.#settings ??= processSettings({
      ...{options: this.#options, log: this.#log, server},
      ...{saveFile: saver?.path ?? '', address: () => this.address},
    }))
  }
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error)
}
