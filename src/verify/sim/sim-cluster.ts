/**
 * The options of a simulation, and what its faults and checks may do with the simulated cluster. `Simulation`
 * implements it.
 */
import type {ClusterMap} from '../../core/cluster/map/cluster-map.ts'
import type {FsyncMode} from '../../base/fsync-mode.ts'
import type {Kind} from '../workload/kinds.ts'
import type {WallClockTrouble, WallClocks} from './world/wall-clocks.ts'
import type {Schedule} from './world/schedule.ts'
import type {Network} from './world/network.ts'
import type {Disk} from './world/disk.ts'
import type {Workload} from '../workload/workload.ts'
import type {SimNode} from './sim-node.ts'
import type {SimLog} from './world/sim-log.ts'
import type {LogMode} from '../../core/cluster/map/member.ts'
import type {InjectedBugs} from '../../base/injected-bugs.ts'

export interface SimulationOptions {
  readonly seed: number
  /** Virtual seconds of the phase with faults. */
  readonly seconds: number
  readonly nodes: number
  readonly replicas: number
  readonly keys?: number
  /** How many buckets have a master, besides those of the keys. 16,384 is a whole cluster. */
  readonly buckets?: number
  readonly clients?: number
  /** The number of extra keys in the bucket of each key, so that a snapshot takes several steps. The default is 0. */
  readonly ballast?: number
  /** Roughly how many records a process handles in one step of its background work. */
  readonly workBudget?: number
  /** A process gathers inputs for this long, and runs them in one turn. By default each input has its own turn. */
  readonly turnMs?: number
  /** Some scripts and transactions are long, and the nodes' thresholds for long work are very low. */
  readonly isLong?: boolean
  /** Clients use databases, through the standalone ports of arbitrary nodes. */
  readonly isStandalone?: boolean
  /** With `isStandalone`: database 0 is spread. */
  readonly isSpread?: boolean
  /** With `isStandalone`: the nodes name their port in the cluster map, and so exchange counts of subscribers. */
  readonly hasSubscribers?: boolean
  /** With `isStandalone`: restores, a conversion and migrations run beside writers in all databases. */
  readonly hasFences?: boolean
  /** Kinds of operations, or all. */
  readonly kinds?: readonly Kind[]
  /** Ms between the operations of one client. */
  readonly pace?: number
  /** Adds a data-log node in this mode. */
  readonly log?: LogMode
  /** The mode of the nodes' journals. With `no` or undefined, nodes have no journal. */
  readonly fsync?: FsyncMode
  /** Processes run two versions of kv, and the feature level rises once all support it. */
  readonly isMixed?: boolean
  /** The feature level at which the cluster is created, if it is not the newest. */
  readonly level?: number
  /**
   * The share of its memory limit that the fullest node uses when the clients begin; 0 or absent: nodes have no limit.
   */
  readonly fullness?: number
  readonly injectedBugs?: InjectedBugs
  /** If false, copies are not compared, so an injected bug must show in the clients' replies. */
  readonly comparesCopies?: boolean
  /** Kinds of faults, or all. */
  readonly faults?: readonly string[]
  /** The fault of the wall clocks. By default the seed decides. */
  readonly clocks?: WallClockTrouble
  /** Receives a line for every event, with its virtual time. */
  readonly trace?: (line: string) => void
}

export interface SimCluster {
  readonly options: SimulationOptions
  readonly schedule: Schedule
  readonly wallClocks: WallClocks
  readonly network: Network
  readonly disk: Disk
  readonly workload: Workload
  readonly faults: {leave(node: SimNode): unknown}
  readonly nodes: Map<number, SimNode>
  readonly ids: string[]
  readonly logs: Map<string, SimLog>
  readonly hasDisks: boolean
  running(): SimNode[]
  begin(i: number, isFounder: boolean): void
  wipe(i: number): void
  newestMap(): ClusterMap | null
  violated(text: string): void
  trace(text: string): void
}
