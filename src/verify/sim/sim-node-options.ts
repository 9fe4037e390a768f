/** The options of a simulated process. */
import type {FsyncMode} from '../../base/fsync-mode.ts'
import type {Prng} from '../../base/prng.ts'
import type {RaftState} from '../../core/cluster/consensus/types.ts'
import type {Disk} from './world/disk.ts'
import type {Network} from './world/network.ts'
import type {Schedule} from './world/schedule.ts'
import type {SimClock} from './world/sim-clock.ts'
import type {SimJournal} from './world/sim-journal.ts'
import type {SimLog} from './world/sim-log.ts'
import type {LogMode} from '../../core/cluster/map/member.ts'
import type {InjectedBugs} from '../../base/injected-bugs.ts'

export interface SimNodeOptions {
  /** 0: none. A node knows its limit before it loads its journal. */
  readonly memoryLimitBytes: number
  readonly id: string
  readonly incarnation: string
  readonly port: number
  /** The mode and disk of a data-log node. Null for a node that may hold buckets. */
  readonly log: {readonly mode: LogMode; readonly disk: SimLog} | null
  /** The mode and disk of the node's journal, or null if it has none. */
  readonly journal: {readonly mode: FsyncMode; readonly disk: SimJournal} | null
  readonly state: RaftState | null
  readonly disk: Disk
  readonly schedule: Schedule
  readonly network: Network
  readonly random: Prng
  readonly injectedBugs: InjectedBugs
  readonly workBudget: number
  readonly turnMs: number
  /** Lowers the thresholds, so that small scripts and transactions take the code path of long ones. */
  readonly isLong: boolean
  /** As in `SimulationOptions`. */
  readonly hasSubscribers: boolean
  readonly trace: (text: string) => void
  /** Unix ms, whole. */
  readonly wallMs: () => number
  readonly clock: SimClock
}
