/**
 * `kv node start --cores`: runs several nodes as one. Each core is a process and an ordinary member of the cluster. The
 * supervisor accepts the standalone port's connections and hands them to the cores (node:cluster). At a start, the
 * cores beyond --cores leave.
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
import {exitCodeOf, orderOfSignal, PLAIN_STOP, type StopOrder} from '../../node/lifecycle/shutdown.ts'
import {Certificates} from '../../node/tls/certificates.ts'
import {NODE_MAIN, type Child} from '../child.ts'
import {clearAway, makeScratchDir} from '../folders.ts'
import {joinExits, Supervisor} from '../supervisor.ts'
import {coresAdmin} from './admin.ts'
import {layOut, optionsOf, requireFitFlags, type Core, type Layout} from './layout.ts'
import type {AdminServer} from '../../node/admin/admin-server.ts'
import type {NodeLog} from '../../node/log.ts'
import type {NodeExit, NodeOptions, RunningNode} from '../../node/options.ts'
import type {Surroundings} from '../messages.ts'

/** As `startNode`, and with its errors. */
export async function startCores(
  options: NodeOptions,
  {count, ...logging}: {readonly count: number} & Pick<Surroundings, 'logLevel' | 'isJson'>,
  log: NodeLog,
): Promise<RunningNode> {
  requireFitFlags(options, count)
  const certificates = Certificates.of(options, log)
  // Cores that keep no data still keep their ids and votes. A core that restarted under a new id could leave the others
  // without a majority.
  const dataDir = options.dataDir ?? (await makeScratchDir('kv-cores-'))
  const scratchDir = options.dataDir === undefined ? dataDir : null
  const layout = await layOut(options, count, dataDir, log).catch(async (error: unknown) => {
    if (scratchDir !== null) await rm(scratchDir, {recursive: true})
    throw error
  })
  return new Cores(layout, {...logging, scratchDir}, certificates, log).start()
}

class Cores {
  readonly #layout: Layout
  readonly #log: NodeLog
  readonly #supervisor: Supervisor<Core>
  /** The cores that stay: all but the surplus ones. */
  readonly #wanted: readonly Core[]
  readonly #admin: AdminServer
  /** For the admin port. */
  readonly #certificates: Certificates | null
  readonly #stopped = Promise.withResolvers<NodeExit>()
  /** Settles when startup has ended. A SHUTDOWN waits for that. */
  #starting: Promise<unknown> = Promise.resolve()

  constructor(layout: Layout, surroundings: Surroundings, certificates: Certificates | null, log: NodeLog) {
    const {maxMemoryBytes, password} = layout.options
    this.#layout = layout
    this.#log = log
    this.#certificates = certificates
    this.#wanted = layout.seats.filter(({isSurplus}) => !isSurplus)
    this.#supervisor = new Supervisor<Core>(
      {
        ...{...surroundings, maxMemoryBytes, password},
        commandOf: (core, launch) => ({main: NODE_MAIN, options: optionsOf(layout, core, launch), sharesPorts: true}),
        onShutdown: (_core, order) => void this.#starting.then(() => this.#stop('SHUTDOWN', order)),
      },
      log,
    )
    const {children} = this.#supervisor
    this.#admin = coresAdmin(
      (path, query) => Promise.all(this.#wanted.map(async (core) => children.get(core)?.admin(path, query) ?? null)),
      certificates,
    )
  }

  async start(): Promise<RunningNode> {
    const starting = this.#start()
    this.#starting = starting.catch(() => undefined)
    try {
      return await starting
    } catch (error) {
      // Existing members stop without leaving. New cores must not be left behind in a cluster that they have joined.
      const isNow = this.#layout.seats.some(({past}) => past.standing === 'member')
      for (const [core, child] of this.#supervisor.children) if (!child.isServing) await this.#drop(core, child)
      await this.#stop('a core did not start', {...PLAIN_STOP, isNow})
      throw error
    }
  }

  async #start(): Promise<RunningNode> {
    const supervisor = this.#supervisor
    const {options, seats} = this.#layout
    const {host, standalonePort, sentinelPort, replicaPort, adminPort, adminHost = '127.0.0.1'} = options
    const admin = adminPort !== undefined && {host: adminHost, port: await this.#admin.listen(adminHost, adminPort)}
    if (admin) this.#certificates?.watch()
    await supervisor.launchNodes(seats)
    const surplus = seats.filter(({isSurplus}) => isSurplus)
    if (surplus.length > 0) await supervisor.untilAdmitted(seats)
    const started = await Promise.all([...supervisor.children.values()].map((child) => child.started))
    const cores = await Promise.all(
      this.#wanted.map(async (core) => {
        const child = supervisor.children.get(core)!
        void supervisor.keepAlive(core, this.#wanted)
        return {port: core.port, pid: child.pid, nodeId: (await child.started).nodeId!}
      }),
    )
    await Promise.all(surplus.map((core) => this.#retire(core)))
    void supervisor.divideMemory(this.#wanted)
    return {
      nodeId: cores[0]!.nodeId,
      address: {host, port: cores[0]!.port},
      ...(standalonePort !== undefined && {standalone: {host, port: standalonePort}}),
      ...(sentinelPort !== undefined && {sentinelPort}),
      ...(replicaPort !== undefined && {replicaPort}),
      ...(admin && {admin}),
      ...(this.#wanted[0]!.tlsPort !== undefined && {tlsPort: this.#wanted[0]!.tlsPort}),
      keysLoaded: started.reduce((sum, {keysLoaded = 0}) => sum + keysLoaded, 0),
      cores,
      stop: (cause) => {
        if (supervisor.isStopping) supervisor.force(cause)
        return this.#stop(cause, orderOfSignal(options.onStop))
      },
      waitReason: async () => (await supervisor.statuses()).find((status) => status?.waitReason)?.waitReason ?? null,
      stopped: this.#stopped.promise,
    }
  }

  async #drop(core: Core, child: Child): Promise<void> {
    child.kill()
    await child.ended
    this.#supervisor.children.delete(core)
  }

  async #retire(core: Core): Promise<void> {
    await this.#leave(core, `--cores ${this.#layout.count}`, PLAIN_STOP)
    this.#supervisor.children.delete(core)
    await clearAway(core.folder, this.#log)
  }

  #stop(cause: string, order: StopOrder): Promise<NodeExit> {
    if (!this.#supervisor.isStopping) {
      this.#supervisor.isStopping = true
      this.#stopped.resolve(this.#end(cause, order))
    }
    return this.#stopped.promise
  }

  async #end(cause: string, order: StopOrder): Promise<NodeExit> {
    const {children} = this.#supervisor
    await this.#stopCores(cause, {...order, wantsRespawn: false})
    this.#admin.stop()
    this.#certificates?.stop()
    await this.#supervisor.end()
    const exits = await Promise.all([...children].map(async ([core, {ended}]) => [core, await ended] as const))
    const {exitCode, reason} = joinExits(exits, cause)
    return {exitCode: exitCode || exitCodeOf(order), reason}
  }

  async #stopCores(cause: string, order: StopOrder): Promise<unknown> {
    const supervisor = this.#supervisor
    const {dataDir, maxMemoryBytes} = this.#layout.options
    if (order.kind === 'cluster')
      return Promise.all([...supervisor.children.values()].map((child) => supervisor.stop(child, cause, order)))
    const admitted = order.isNow ? [] : (await supervisor.statuses()).filter((status) => status?.isAdmitted)
    const hasReceivers = admitted.some((status) => status!.hasSuccessors)
    const endsCluster = dataDir !== undefined && admitted.length > 0 && !admitted.some((status) => status!.isLogging)
    if (supervisor.isForced || !(hasReceivers || endsCluster)) return this.#stopInPlace(cause, order)
    // If all other nodes stop too, one core may be left with everything.
    if (maxMemoryBytes > 0) supervisor.limitMemory(maxMemoryBytes)
    const leave = (core: Core): Promise<NodeExit> => this.#leave(core, cause, order)
    const cores = [...supervisor.children.keys()]
    if (hasReceivers) return Promise.all(cores.map(leave))
    await Promise.all(cores.filter(({index}) => index > 0).map(leave))
    return Promise.all(cores.filter(({index}) => index === 0).map(leave))
  }

  /**
   * Makes a core leave. If the core is dead, or dies while leaving, it is restarted once: the other cores may need its
   * vote, and the cluster its buckets.
   */
  async #leave(core: Core, cause: string, order: StopOrder): Promise<NodeExit> {
    const supervisor = this.#supervisor
    const end = async (child: Child): Promise<NodeExit> => {
      await child.started.catch(() => undefined)
      return supervisor.stop(child, cause, order)
    }
    const exit = await end(supervisor.children.get(core)!)
    return exit.exitCode === 0 || supervisor.isForced ? exit : end(supervisor.launch(core, this.#wanted, 'again'))
  }

  async #stopInPlace(cause: string, order: StopOrder): Promise<unknown> {
    const children = [...this.#supervisor.children.values()]
    const exits = children.map((child) => this.#supervisor.stop(child, cause, {...order, isInPlace: true}))
    await Promise.all(children.map(({drained}) => drained))
    for (const child of children) child.send({type: 'all-drained'})
    return Promise.all(exits)
  }
}
