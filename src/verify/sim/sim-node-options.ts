/** What a simulated process is given when it begins. */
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

export interface SimNodeOptions {
  readonly id: string
  readonly incarnation: string
  readonly port: number
  /** A data-log node, and its disk; else it may hold buckets. */
  readonly log: {readonly mode: LogMode; readonly disk: SimLog} | null
  /** Where it keeps what it holds; null: nowhere. */
  readonly journal: {readonly mode: FsyncMode; readonly disk: SimJournal} | null
  readonly state: RaftState | null
  readonly disk: Disk
  readonly schedule: Schedule
  readonly network: Network
  readonly random: Prng
  readonly injectedBugs: ReadonlySet<string>
  readonly workBudget: number
  readonly turnMs: number
  /** Small scripts and transactions take the way of long ones. */
  readonly isLong: boolean
  readonly trace: (text: string) => void
  /** Unix ms, whole. */
  readonly wallMs: () => number
  readonly clock: SimClock
}
