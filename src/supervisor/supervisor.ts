/**
 * Runs processes on one machine: it starts them in an order in which they find each other, restarts those that die, and
 * passes on orders to stop. It holds no data, and no request passes through it. `kv node start --cores` (cores/),
 * `kv start` and the demo (cli/start/) each give it a plan.
 *
 * A *seat* is the place of one process: its folder and its ports. When the process dies, the next one takes its seat.
 */
import {rm} from 'node:fs/promises'
import {setTimeout as sleep} from 'node:timers/promises'
import {Child, type Command} from './child.ts'
import type {KvError} from '../errors.ts'
import type {NodeStatus} from '../node/lifecycle/node-control.ts'
import type {StopOrder} from '../node/lifecycle/shutdown.ts'
import type {NodeLog} from '../node/log.ts'
import type {NodeExit} from '../node/options.ts'
import type {Past} from './folders.ts'
import type {ChildStarted, Label, Surroundings} from './messages.ts'

const POLL_MS = 50
/** The pause before a restart doubles after each process that served for less than STABLE_MS. */
const RESTART_MS_MIN = 100
const RESTART_MS_MAX = 10_000
const STABLE_MS = 1_000
/** A child that is still running this long after a second signal counts as hung, and is killed. */
const FORCED_STOP_MS = 10_000

export interface Seat {
  /** For messages, such as `core 1`. */
  readonly name: string
  readonly label: Label
  readonly past: Past
}

export interface Launch<S> {
  /** The seats through which this node finds its cluster. */
  readonly via: readonly S[]
  /** `first`: no node serves yet. `later`: some do. `again`: the seat's previous process has ended. */
  readonly turn: 'first' | 'later' | 'again'
  readonly maxMemoryBytes: number
  readonly password: string | undefined
}

/** How a seat's process has ended. `failure` is set if it did not start. */
export interface Ending extends NodeExit {
  readonly failure?: KvError
}

export interface Plan<S> extends Surroundings, Pick<Launch<S>, 'maxMemoryBytes' | 'password'> {
  commandOf(seat: S, launch: Launch<S>): Command
  /** A client has sent SHUTDOWN to this seat's node, which waits for the supervisor's order. */
  onShutdown(seat: S, order: StopOrder): void
  onStarted?(seat: S, started: ChildStarted, turn: Launch<S>['turn']): void
  /** Resolves to whether a seat that is kept alive gets another process. By default it always does. */
  onEnded?(seat: S, ending: Ending): Promise<boolean>
}

export class Supervisor<S extends Seat> {
  /** The latest process of each seat. */
  readonly children = new Map<S, Child>()
  /** True once the stop has begun. No process is restarted after that. */
  isStopping = false
  isForced = false
  readonly #plan: Plan<S>
  readonly #log: NodeLog
  /** The memory limit of one node. */
  #maxMemoryBytes: number
  #password: string | undefined
  /** Children that were told to stop. */
  readonly #told = new WeakSet<Child>()

  constructor(plan: Plan<S>, log: NodeLog) {
    this.#plan = plan
    this.#log = log
    this.#maxMemoryBytes = plan.maxMemoryBytes
    this.#password = plan.password
  }

  launch(seat: S, via: readonly S[], turn: Launch<S>['turn']): Child {
    const plan = this.#plan
    const {logLevel, isJson, scratchDir} = plan
    const command = plan.commandOf(seat, {via, turn, maxMemoryBytes: this.#maxMemoryBytes, password: this.#password})
    const child = new Child(command, {logLevel, isJson, scratchDir, label: seat.label})
    child.on('started', ({started}) => plan.onStarted?.(seat, started, turn))
    child.on('shutdown', ({order}) => plan.onShutdown(seat, order))
    child.on('password', ({password}) => (this.#password = password || undefined))
    this.children.set(seat, child)
    return child
  }

  /**
   * The nodes that are members start together, because they need each other's votes. If none is a member, the first one
   * starts alone. The others join when those have been admitted. Errors: those of `startNode`.
   */
  async launchNodes(seats: readonly S[]): Promise<void> {
    const members = seats.filter(({past}) => past.standing === 'member')
    const first = members.length > 0 ? members : seats.slice(0, 1)
    await Promise.all(first.map((seat) => this.launch(seat, first, 'first').started))
    const later = seats.filter((seat) => !first.includes(seat))
    if (later.length > 0) await this.untilAdmitted(first)
    if (!this.isStopping) await Promise.all(later.map((seat) => this.launch(seat, first, 'later').started))
  }

  /** Also resolves if one of the nodes ends. */
  async untilAdmitted(seats: readonly S[]): Promise<void> {
    const areAdmitted = async (): Promise<boolean> =>
      seats.some((seat) => !this.children.get(seat)!.isServing) ||
      (await this.statuses(seats)).every((status) => status?.isAdmitted)
    if (await areAdmitted()) return
    this.#log.warn({}, 'startup continues when the cluster has a majority: start its other nodes')
    await this.until(areAdmitted)
  }

  /** Resolves to false if the stop begins or the time is over first. */
  async until(isDone: () => boolean | Promise<boolean>, limitMs = Infinity): Promise<boolean> {
    for (const endMs = performance.now() + limitMs; !this.isStopping; await sleep(POLL_MS)) {
      if (await isDone()) return true
      if (performance.now() > endMs) break
    }
    return false
  }

  /** A status is null if the node does not answer. */
  statuses(seats: readonly S[] = [...this.children.keys()]): Promise<(NodeStatus | null)[]> {
    return Promise.all(seats.map(async (seat) => this.children.get(seat)?.status() ?? null))
  }

  /** Gives the seat a new process whenever its process ends, until the stop begins or the plan declines. */
  async keepAlive(seat: S, via: readonly S[]): Promise<void> {
    for (let pauseMs = RESTART_MS_MIN; ; pauseMs = Math.min(2 * pauseMs, RESTART_MS_MAX)) {
      const child = this.children.get(seat)!
      const failure = await child.started.then(
        () => undefined,
        (error: KvError) => error,
      )
      const sinceMs = performance.now()
      const exit = await child.ended
      if (performance.now() - sinceMs > STABLE_MS) pauseMs = RESTART_MS_MIN
      if (this.isStopping || (await this.#plan.onEnded?.(seat, {...exit, ...(failure && {failure})})) === false) return
      if (!this.#told.has(child)) {
        const why = failure ? `${failure.message.replace(/\.$/, '')}. ${failure.hint ?? ''}`.trim() : exit.reason
        this.#log.error({...seat.label, pauseMs}, `${seat.name} has ended, and is started again: ${why}`)
      }
      await this.until(() => false, pauseMs)
      if (this.isStopping) return
      this.launch(seat, via, 'again')
    }
  }

  /**
   * Divides the memory limit among these nodes, but only once the buckets are balanced. Otherwise a node that starts
   * with all buckets would evict keys that the others have room for.
   */
  async divideMemory(seats: readonly S[]): Promise<void> {
    const {maxMemoryBytes} = this.#plan
    const isBalanced = async (): Promise<boolean> =>
      (await this.statuses(seats)).every((status) => status?.isBalancing === false)
    if (maxMemoryBytes > 0 && (await this.until(isBalanced))) this.limitMemory(Math.ceil(maxMemoryBytes / seats.length))
  }

  limitMemory(bytes: number): void {
    this.#maxMemoryBytes = bytes
    for (const child of this.children.values()) child.send({type: 'limit', bytes})
  }

  /** Tells a child to stop. A child that is still starting has served nobody, and is killed. */
  stop(child: Child, cause: string, order: StopOrder): Promise<NodeExit> {
    this.#told.add(child)
    if (!child.isServing) child.kill()
    child.send({type: 'stop', cause, order})
    if (this.isForced) child.send({type: 'force', cause})
    return child.ended
  }

  /** For a second signal: the children skip what is left of their handover. */
  force(cause: string): void {
    this.isForced = true
    for (const child of this.children.values()) {
      if (!child.isServing) child.kill()
      else if (this.#told.has(child)) child.send({type: 'force', cause})
      setTimeout(() => child.kill(), FORCED_STOP_MS).unref()
    }
  }

  /** Kills the children that are left, and removes the scratch folder. */
  async end(): Promise<void> {
    this.isStopping = true
    const children = [...this.children.values()]
    for (const child of children) child.kill()
    await Promise.all(children.map(({ended}) => ended))
    const {scratchDir} = this.#plan
    if (scratchDir !== null) await rm(scratchDir, {recursive: true, force: true})
  }
}

/** One exit for several seats: the worst code, and each seat's reason unless they are all the same. */
export function joinExits(exits: readonly (readonly [Seat, NodeExit])[], cause: string): NodeExit {
  const reasons = new Set(exits.map(([, {reason}]) => reason))
  const each = exits.map(([{name}, {reason}]) => `${name}: ${reason}`).join('. ')
  return {
    exitCode: Math.max(0, ...exits.map(([, {exitCode}]) => exitCode)),
    reason: reasons.size > 1 ? each : ([...reasons][0] ?? cause),
  }
}
