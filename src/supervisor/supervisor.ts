/**
 * Runs several nodes as one. Each core is a process and an ordinary member of the cluster. This process holds no data.
 * It accepts the standalone port's connections and hands them to the cores (node:cluster), so no request passes through
 * it.
 *
 * At a start, the cores that are members start together, because they need each other's votes. If none is a member, the
 * first core starts alone. Then the others join, and those beyond --cores leave.
 *
 * A stop has three cases:
 *
 * - Another node can take the buckets. All cores leave, or go away for a restart. In a cluster stop, each follows the
 *   cluster.
 * - No other node can. All cores stay members and stop in place, and the next start resumes from their disks.
 * - No other node can, and the cores keep no data on disk (--fsync no). All but one leave, and that one ends the
 *   cluster. Otherwise its buckets would count as lost.
 */
import {rm} from 'node:fs/promises'
import {setTimeout as sleep} from 'node:timers/promises'
import {Certificates} from '../node/tls/certificates.ts'
import {coresAdmin} from './admin.ts'
import {CoreProcess} from './core-process.ts'
import {clearAway, makeScratchDir} from './folders.ts'
import {layOut, optionsOf, requireFitFlags, type Launch, type Layout, type Seat} from './layout.ts'
import type {AdminServer} from '../node/admin/admin-server.ts'
import type {CoreStatus} from '../node/lifecycle/core-control.ts'
import type {NodeLog} from '../node/log.ts'
import type {NodeExit, NodeOptions, RunningNode} from '../node/options.ts'
import {exitCodeOf, orderOfSignal, type StopOrder} from '../node/lifecycle/shutdown.ts'
import type {CoreStart} from './messages.ts'

const POLL_MS = 100
/** The pause before a core's restart doubles after each run that was shorter than RESTART_MS_MAX. */
const RESTART_MS_MIN = 100
const RESTART_MS_MAX = 30_000
/** A core that is still running this long after a second signal counts as hung, and is killed. */
const FORCED_STOP_MS = 10_000
const IN_ORDER: StopOrder = {mode: 'default', isNow: false, isForced: false}

/** As `startNode`, and with its errors. */
export async function startCores(
  options: NodeOptions,
  {count, ...logging}: {readonly count: number} & Pick<CoreStart, 'logLevel' | 'isJson'>,
  log: NodeLog,
): Promise<RunningNode> {
  requireFitFlags(options, count)
  const certificates = Certificates.of(options, log)
  const dataDir = options.dataDir ?? (await makeScratchDir())
  const scratchDir = options.dataDir === undefined ? dataDir : null
  const layout = await layOut(options, count, dataDir, log).catch(async (error: unknown) => {
    if (scratchDir !== null) await rm(scratchDir, {recursive: true})
    throw error
  })
  return new Supervisor(layout, {...logging, scratchDir}, certificates, log).start()
}

class Supervisor {
  readonly #layout: Layout
  readonly #common: Omit<CoreStart, 'options'>
  readonly #log: NodeLog
  /** The cores that stay: all but the surplus ones. */
  readonly #wanted: readonly Seat[]
  /** The latest process of each core. */
  readonly #cores = new Map<Seat, CoreProcess>()
  readonly #admin: AdminServer
  /** For the admin port. */
  readonly #certificates: Certificates | null
  /** The memory limit of one core. */
  #maxMemoryBytes: number
  #isStopping = false
  #isForced = false
  /** Cores that were told to stop. */
  readonly #told = new Set<CoreProcess>()
  #settle!: (exit: Promise<NodeExit>) => void
  readonly #stopped = new Promise<NodeExit>((resolve) => (this.#settle = resolve))
  /** Settles when startup has ended. A SHUTDOWN waits for that. */
  #starting: Promise<unknown> = Promise.resolve()

  constructor(layout: Layout, common: Omit<CoreStart, 'options'>, certificates: Certificates | null, log: NodeLog) {
    this.#layout = layout
    this.#common = common
    this.#log = log
    this.#certificates = certificates
    this.#admin = coresAdmin(
      (path, query) => Promise.all(this.#wanted.map(async (seat) => this.#cores.get(seat)?.admin(path, query) ?? null)),
      certificates,
    )
    this.#wanted = layout.seats.filter(({isSurplus}) => !isSurplus)
    this.#maxMemoryBytes = layout.options.maxMemoryBytes
  }

  async start(): Promise<RunningNode> {
    const starting = this.#start()
    this.#starting = starting.catch(() => undefined)
    try {
      return await starting
    } catch (error) {
      // Existing members stop without leaving. New cores must not be left behind in a cluster that they have joined.
      const isNow = this.#layout.seats.some(({past}) => past.standing === 'member')
      for (const [seat, core] of this.#cores) if (!core.isServing) await this.#drop(seat)
      await this.#stop('a core did not start', {...IN_ORDER, isNow})
      throw error
    }
  }

  async #start(): Promise<RunningNode> {
    const {host, standalonePort, sentinelPort, replicaPort, adminPort, adminHost = '127.0.0.1'} = this.#layout.options
    const admin = adminPort !== undefined && {host: adminHost, port: await this.#admin.listen(adminHost, adminPort)}
    if (admin) this.#certificates?.watch()
    await this.#launchAll()
    const started = await Promise.all([...this.#cores.values()].map((core) => core.started))
    const cores = await Promise.all(
      this.#wanted.map(async (seat) => {
        const core = this.#cores.get(seat)!
        void this.#keepAlive(seat)
        return {port: seat.port, pid: core.pid, nodeId: (await core.started).nodeId}
      }),
    )
    await Promise.all(this.#layout.seats.filter(({isSurplus}) => isSurplus).map((seat) => this.#retire(seat)))
    if (this.#maxMemoryBytes > 0) void this.#divideMemory()
    return {
      nodeId: cores[0]!.nodeId,
      address: {host, port: cores[0]!.port},
      ...(standalonePort !== undefined && {standalone: {host, port: standalonePort}}),
      ...(sentinelPort !== undefined && {sentinelPort}),
      ...(replicaPort !== undefined && {replicaPort}),
      ...(admin && {admin}),
      ...(this.#wanted[0]!.tlsPort !== undefined && {tlsPort: this.#wanted[0]!.tlsPort}),
      keysLoaded: started.reduce((sum, {keysLoaded}) => sum + keysLoaded, 0),
      cores,
      stop: (cause) =>
        this.#isStopping ? this.#forceStop(cause) : this.#stop(cause, orderOfSignal(this.#layout.options.onStop)),
      waitReason: async () => (await this.#statuses()).find((status) => status?.waitReason)?.waitReason ?? null,
      stopped: this.#stopped,
    }
  }

  async #launchAll(): Promise<void> {
    const {seats} = this.#layout
    const members = seats.filter(({past}) => past.standing === 'member')
    const first = members.length > 0 ? members : seats.slice(0, 1)
    await Promise.all(first.map((seat) => this.#launch(seat, first, 'first').started))
    const later = seats.filter((seat) => !first.includes(seat))
    if (later.length > 0 || seats.length > this.#wanted.length) await this.#untilAdmitted()
    await Promise.all(later.map((seat) => this.#launch(seat, first, 'later').started))
  }

  async #untilAdmitted(): Promise<void> {
    const isRunning = (): boolean => [...this.#cores.values()].every(({isServing}) => isServing)
    for (let looks = 0; isRunning() && !(await this.#statuses()).every((one) => one?.isAdmitted); looks++) {
      if (looks === 0) this.#log.warn({}, 'startup continues when the cluster has a majority: start its other nodes')
      await sleep(POLL_MS)
    }
  }

  #launch(seat: Seat, via: readonly Seat[], turn: Launch['turn']): CoreProcess {
    const options = optionsOf(this.#layout, seat, {via, turn, maxMemoryBytes: this.#maxMemoryBytes})
    const shutDown = (order: StopOrder): void => void this.#starting.then(() => this.#stop('SHUTDOWN', order))
    const core = new CoreProcess({...this.#common, options}, shutDown)
    this.#cores.set(seat, core)
    return core
  }

  async #drop(seat: Seat): Promise<void> {
    const core = this.#cores.get(seat)!
    core.kill()
    await core.ended
    this.#cores.delete(seat)
  }

  async #retire(seat: Seat): Promise<void> {
    await this.#leave(seat, `--cores ${this.#layout.count}`, IN_ORDER)
    this.#cores.delete(seat)
    await clearAway(seat.folder, this.#log)
  }

  async #keepAlive(seat: Seat): Promise<void> {
    for (let pauseMs = RESTART_MS_MIN; ; pauseMs = Math.min(2 * pauseMs, RESTART_MS_MAX)) {
      const core = this.#cores.get(seat)!
      const since = performance.now()
      const why = await core.started.then(
        async () => ({reason: (await core.ended).reason}),
        (error: Error & {hint?: string}) => ({reason: error.message, hint: error.hint}),
      )
      if (this.#isStopping) return
      if (performance.now() - since > RESTART_MS_MAX) pauseMs = RESTART_MS_MIN
      this.#log.error({core: seat.index, ...why, pauseMs}, 'a core has ended, and is started again')
      await this.#pause(pauseMs)
      if (this.#isStopping) return
      this.#launch(seat, this.#wanted, 'again')
    }
  }

  async #pause(ms: number): Promise<void> {
    for (let waited = 0; waited < ms && !this.#isStopping; waited += POLL_MS) await sleep(POLL_MS)
  }

  /**
   * Divides the memory limit among the cores, but only once the buckets are balanced. Otherwise a core that starts with
   * all buckets would evict keys that the others have room for.
   */
  async #divideMemory(): Promise<void> {
    while (!(await this.#statuses()).every((status) => status?.isBalancing === false)) {
      if (this.#isStopping) return
      await sleep(POLL_MS)
    }
    if (!this.#isStopping) this.#limitMemory(Math.ceil(this.#maxMemoryBytes / this.#layout.count))
  }

  #limitMemory(bytes: number): void {
    this.#maxMemoryBytes = bytes
    for (const core of this.#cores.values()) core.send({type: 'limit', bytes})
  }

  #statuses(): Promise<(CoreStatus | null)[]> {
    return Promise.all([...this.#cores.values()].map((core) => core.status()))
  }

  #stop(cause: string, order: StopOrder): Promise<NodeExit> {
    if (this.#isStopping) return this.#stopped
    this.#isStopping = true
    this.#settle(this.#end(cause, order))
    return this.#stopped
  }

  async #end(cause: string, order: StopOrder): Promise<NodeExit> {
    const exits = await this.#stopCores(cause, {...order, wantsRespawn: false})
    this.#admin.stop()
    this.#certificates?.stop()
    const {scratchDir} = this.#common
    if (scratchDir !== null) await rm(scratchDir, {recursive: true, force: true})
    const seats = [...this.#cores.keys()]
    const isAlike = exits.every(({reason}) => reason === exits[0]!.reason)
    const each = exits.map(({reason}, i) => `core ${seats[i]!.index}: ${reason}`).join('. ')
    return {
      exitCode: Math.max(0, ...exits.map(({exitCode}) => exitCode)) || exitCodeOf(order),
      reason: isAlike ? (exits[0]?.reason ?? cause) : each,
    }
  }

  /** The exits are in the order of `#cores`. */
  async #stopCores(cause: string, order: StopOrder): Promise<NodeExit[]> {
    const {dataDir, maxMemoryBytes} = this.#layout.options
    if (order.kind === 'cluster') return this.#stopWithCluster(cause, order)
    const admitted = order.isNow ? [] : (await this.#statuses()).filter((status) => status?.isAdmitted)
    const hasReceivers = admitted.some((status) => status!.hasSuccessors)
    const endsCluster = dataDir !== undefined && admitted.length > 0 && !admitted.some((status) => status!.isLogging)
    if (this.#isForced || !(hasReceivers || endsCluster)) return this.#stopInPlace(cause, order)
    // If all other nodes stop too, one core may be left with everything.
    if (maxMemoryBytes > 0) this.#limitMemory(maxMemoryBytes)
    const leave = (seat: Seat): Promise<NodeExit> => this.#leave(seat, cause, order)
    const seats = [...this.#cores.keys()]
    if (hasReceivers) return Promise.all(seats.map(leave))
    await Promise.all(seats.filter(({index}) => index > 0).map(leave))
    await Promise.all(seats.filter(({index}) => index === 0).map(leave))
    return Promise.all([...this.#cores.values()].map(({ended}) => ended))
  }

  /**
   * Makes a core leave. If the core is dead, or dies while leaving, it is restarted once: the other cores may need its
   * vote, and the cluster its buckets.
   */
  async #leave(seat: Seat, cause: string, order: StopOrder): Promise<NodeExit> {
    const end = async (core: CoreProcess): Promise<NodeExit> => {
      await core.started.catch(() => undefined)
      this.#tell(core, cause, order)
      return core.ended
    }
    const exit = await end(this.#cores.get(seat)!)
    return exit.exitCode === 0 || this.#isForced ? exit : end(this.#launch(seat, this.#wanted, 'again'))
  }

  #stopWithCluster(cause: string, order: StopOrder): Promise<NodeExit[]> {
    const cores = [...this.#cores.values()]
    for (const core of cores) {
      if (core.isServing) this.#tell(core, cause, order)
      else core.kill()
    }
    return Promise.all(cores.map(({ended}) => ended))
  }

  async #stopInPlace(cause: string, order: StopOrder): Promise<NodeExit[]> {
    const cores = [...this.#cores.values()]
    for (const core of cores) {
      if (core.isServing) this.#tell(core, cause, {...order, isInPlace: true})
      else core.kill()
    }
    await Promise.all(cores.map(({drained}) => drained))
    for (const core of cores) core.send({type: 'all-drained'})
    return Promise.all(cores.map(({ended}) => ended))
  }

  #tell(core: CoreProcess, cause: string, order: StopOrder): void {
    this.#told.add(core)
    core.send({type: 'stop', cause, order})
    if (this.#isForced) core.send({type: 'force', cause})
  }

  #forceStop(cause: string): Promise<NodeExit> {
    this.#isForced = true
    for (const core of this.#cores.values()) {
      if (!core.isServing) core.kill()
      else if (this.#told.has(core)) core.send({type: 'force', cause})
      setTimeout(() => core.kill(), FORCED_STOP_MS).unref()
    }
    return this.#stopped
  }
}
