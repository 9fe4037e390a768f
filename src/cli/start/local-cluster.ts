/**
 * A cluster on one machine, for `kv start` and the demo: nodes, a data log and a proxy under one supervisor.
 *
 *   start:  nodes -> growth from one node -> data log -> the log has all buckets -> proxy -> all copies are there
 *   stop:   proxy -> nodes, together and in place -> data log
 *
 * The proxy comes last so that an application's first write already has a replica, and can be undone. The nodes are
 * ordinary ones: `kv node stop`, `kv cluster restart` and `kv cluster stop` work on them as on any others.
 */
import {EXIT, KvError} from '../../errors.ts'
import {PLAIN_STOP, type StopOrder} from '../../node/lifecycle/shutdown.ts'
import {joinExits, Supervisor, type Ending, type Launch} from '../../supervisor/supervisor.ts'
import {addressOf, commandOf, freeOf, type Blueprint, type LocalSeat, type Seats} from './seats.ts'
import type {Address} from '../../base/address.ts'
import type {NodeStatus} from '../../node/lifecycle/node-control.ts'
import type {NodeLog} from '../../node/log.ts'
import type {NodeExit} from '../../node/options.ts'
import type {ChildStarted, Surroundings} from '../../supervisor/messages.ts'

/** The longest waits for copies and for the data log: in a new cluster, and in one whose clients are waiting. */
const FIRST_SETTLE_MS = 60_000
const SETTLE_MS = 5_000
/** A stop is forced after this time. A node without a journal may otherwise wait for others that have ended. */
const STOP_MS = 60_000

export interface LocalProcess {
  readonly name: string
  readonly kind: LocalSeat['kind']
  readonly address: Address
  readonly pid: number
  readonly isRunning: boolean
  readonly folder: string
  readonly nodeId: string | undefined
  readonly standalonePort: number | undefined
  readonly sentinelPort: number | undefined
}

/** `left` and `restarts`: a command has stopped the process, for good or for a restart. */
export type Fate = 'died' | 'left' | 'restarts'

export interface LocalHooks {
  /** Gets a description of each step of the start. */
  onProgress?(text: string): void
  /** A process has ended, and not as part of the whole cluster's stop. */
  onEnded?(process: LocalProcess, fate: Fate, reason: string): void
  onRestarted?(process: LocalProcess): void
  /** If given, a node that has died is restarted only when the result resolves. */
  beforeRestart?(): Promise<void>
}

export class LocalCluster {
  readonly #blueprint: Blueprint
  readonly #seats: Seats
  readonly #hooks: LocalHooks
  readonly #log: NodeLog
  readonly #isTemporary: boolean
  readonly #supervisor: Supervisor<LocalSeat>
  readonly #started = new Map<LocalSeat, ChildStarted>()
  /** The seats that were asked to stop for good, and not for a restart. */
  readonly #dismissed = new Set<LocalSeat>()
  readonly #stopped = Promise.withResolvers<NodeExit>()

  constructor(blueprint: Blueprint, seats: Seats, surroundings: Surroundings, hooks: LocalHooks, log: NodeLog) {
    const {maxMemoryBytes, password} = blueprint.server
    this.#blueprint = blueprint
    this.#seats = seats
    this.#hooks = hooks
    this.#log = log
    this.#isTemporary = surroundings.scratchDir !== null
    this.#supervisor = new Supervisor<LocalSeat>(
      {
        ...{...surroundings, maxMemoryBytes, password},
        commandOf: (seat, launch) => commandOf(blueprint, seat, launch),
        onShutdown: (seat, order) => this.#onShutdown(seat, order),
        onStarted: (seat, started, turn) => this.#onStarted(seat, started, turn),
        onEnded: (seat, ending) => this.#onEnded(seat, ending),
      },
      log,
    )
  }

  /**
   * Resolves when all processes have ended. Errors: that of a node which could not be restarted, if it was the last.
   */
  get stopped(): Promise<NodeExit> {
    return this.#stopped.promise
  }

  /** The nodes, the data log and the proxy, in that order. */
  get processes(): LocalProcess[] {
    const {nodes, log, proxy} = this.#seats
    return [...nodes, log, proxy].flatMap((seat) => (seat ? this.#describe(seat) : []))
  }

  /** Where applications connect. */
  get address(): Address {
    const {nodes, proxy} = this.#seats
    return proxy
      ? addressOf(this.#blueprint, proxy)
      : addressOf(this.#blueprint, nodes[0]!, nodes[0]!.ports.standalonePort)
  }

  /** No process is left after an error. Errors: those of a node and of the proxy, E_INTERRUPTED. */
  async start(signal: AbortSignal): Promise<void> {
    const giveUp = (): void => void this.#supervisor.end()
    signal.addEventListener('abort', giveUp)
    try {
      signal.throwIfAborted()
      await this.#start(signal)
      signal.throwIfAborted()
    } catch (error) {
      await this.#supervisor.end()
      throw signal.aborted ? new KvError('E_INTERRUPTED', 'Stopped while starting. No process is left.') : error
    } finally {
      signal.removeEventListener('abort', giveUp)
    }
  }

  async #start(signal: AbortSignal): Promise<void> {
    const supervisor = this.#supervisor
    const {nodes, log, proxy} = this.#seats
    const {server, replicas} = this.#blueprint
    const isNew = log?.past.standing !== 'member'
    const progress = (text: string): void => this.#hooks.onProgress?.(text)
    const untilAll = (isDone: (status: NodeStatus) => boolean, limitMs?: number): Promise<boolean> =>
      supervisor.until(async () => (await supervisor.statuses(nodes)).every((one) => one && isDone(one)), limitMs)
    progress(nodes.length === 1 ? 'Starting...' : `Starting ${nodes.length} nodes...`)
    // The nodes may need the data log's vote. But they can serve without the log, so its failure does not end the
    // start.
    if (log && !isNew) {
      supervisor.launch(log, nodes, 'first')
      void supervisor.keepAlive(log, nodes)
    }
    await supervisor.launchNodes(nodes)
    for (const node of nodes) void supervisor.keepAlive(node, nodes)
    await untilAll(({waitReason}) => waitReason === null)
    if (proxy && isNew) {
      const addresses = nodes.map((node) => addressOf(this.#blueprint, node))
      const {grow} = await import('./grow.ts')
      await grow({nodes: addresses, password: server.password, replicas, signal, onProgress: progress}, this.#log)
      progress('Sharing out the buckets...')
      await untilAll(isSettled, FIRST_SETTLE_MS)
    }
    if (log) {
      progress('Starting the data log...')
      if (isNew) await this.#launchLast(log)
      await untilAll(({isFollowed}) => isFollowed, isNew ? FIRST_SETTLE_MS : SETTLE_MS)
    }
    if (proxy) await this.#launchLast(proxy)
    await untilAll(isSettled, SETTLE_MS)
    void supervisor.divideMemory(nodes)
  }

  async #launchLast(seat: LocalSeat): Promise<void> {
    const {nodes} = this.#seats
    if (this.#supervisor.isStopping) return
    await this.#supervisor.launch(seat, nodes, 'later').started
    void this.#supervisor.keepAlive(seat, nodes)
  }

  /** Stops all processes, and moves no data. A second call forces the stop. */
  stop(cause: string): void {
    if (this.#supervisor.isStopping) this.#supervisor.force(cause)
    else this.#stopAll(cause, PLAIN_STOP)
  }

  #stopAll(cause: string, order: StopOrder): void {
    if (this.#supervisor.isStopping) return
    this.#supervisor.isStopping = true
    this.#stopped.resolve(this.#end(cause, order))
  }

  async #end(cause: string, wanted: StopOrder): Promise<NodeExit> {
    const supervisor = this.#supervisor
    const {nodes, log, proxy} = this.#seats
    // Nodes that all stop for a restart stop in place. Without journals there is nothing to return to.
    const order: StopOrder = this.#blueprint.server.fsync === 'no' ? wanted : {kind: 'restart', ...wanted}
    const exits: (readonly [LocalSeat, NodeExit])[] = []
    using _deadline = setTimeout(() => supervisor.force(cause), STOP_MS)
    for (const group of this.#isTemporary ? [] : [[proxy], nodes, [log]]) {
      const running = group.filter((seat): seat is LocalSeat => !!seat && !!supervisor.children.get(seat)?.isServing)
      const stop = async (seat: LocalSeat) =>
        [seat, await supervisor.stop(supervisor.children.get(seat)!, cause, order)] as const
      exits.push(...(await Promise.all(running.map(stop))))
    }
    await supervisor.end()
    const problems = exits.filter(([, {exitCode}]) => exitCode !== EXIT.ok)
    return joinExits(problems, cause)
  }

  /** An application's SHUTDOWN stops the whole server. kv's own commands ask for a report, and may mean one node. */
  #onShutdown(seat: LocalSeat, order: StopOrder): void {
    const supervisor = this.#supervisor
    if (!order.wantsReport && order.kind === undefined) return this.#stopAll('SHUTDOWN', order)
    if (order.kind !== 'restart') this.#dismissed.add(seat)
    void supervisor.stop(supervisor.children.get(seat)!, 'SHUTDOWN', order)
    if (order.kind === 'cluster' && !this.#isTemporary) this.#stopAll('SHUTDOWN', order)
  }

  #onStarted(seat: LocalSeat, started: ChildStarted, turn: Launch<LocalSeat>['turn']): void {
    const {address, standalonePort, sentinelPort} = started
    seat.ports = {port: address.port, ...(standalonePort && {standalonePort}), ...(sentinelPort && {sentinelPort})}
    this.#started.set(seat, started)
    if (turn === 'again') this.#hooks.onRestarted?.(this.#describe(seat))
  }

  async #onEnded(seat: LocalSeat, {exitCode, reason, failure}: Ending): Promise<boolean> {
    const {nodes, proxy} = this.#seats
    const isWanted = exitCode === EXIT.ok || exitCode === EXIT.respawn
    const fate = !isWanted ? 'died' : this.#dismissed.has(seat) ? 'left' : 'restarts'
    if (fate === 'died') this.#dismissed.delete(seat)
    this.#hooks.onEnded?.(this.#describe(seat), fate, reason)
    if (fate === 'left') {
      if (nodes.every((node) => this.#dismissed.has(node) && !this.#supervisor.children.get(node)!.isServing))
        this.#stopAll(reason, PLAIN_STOP)
      return false
    }
    if (failure && !proxy) {
      this.#stopped.resolve(this.#supervisor.end().then(() => Promise.reject(failure)))
      return false
    }
    // Only the proxy's port is known to applications. Another program may have taken one of the others meanwhile.
    if (failure?.code === 'E_PORT_IN_USE' && seat !== proxy)
      seat.ports = await freeOf(addressOf(this.#blueprint, seat).host, seat.ports)
    if (fate === 'died' && !failure && seat.kind === 'node') await this.#hooks.beforeRestart?.()
    return true
  }

  #describe(seat: LocalSeat): LocalProcess {
    const {name, kind, folder, ports} = seat
    return {
      ...{name, kind, folder, address: addressOf(this.#blueprint, seat)},
      pid: this.#supervisor.children.get(seat)?.pid ?? 0,
      isRunning: this.#supervisor.children.get(seat)?.isServing ?? false,
      nodeId: this.#started.get(seat)?.nodeId,
      standalonePort: ports.standalonePort,
      sentinelPort: ports.sentinelPort,
    }
  }
}

function isSettled({isWhole, isBalancing}: NodeStatus): boolean {
  return isWhole && !isBalancing
}
