/**
 * What the engine is to its commands and jobs: engine.ts joins all parts and knows all files, so none of them knows it. Who needs less asks for
 * less; what a part beside the commands needs of the engine stands where it is used.
 */
import type {Users} from './acl/users.ts'
import type {Blocking} from './waiting/blocking.ts'
import type {BucketStats} from './stats/bucket-stats.ts'
import type {Cluster} from './cluster/cluster.ts'
import type {CommandTable} from './command/command-table.ts'
import type {Waits} from './command/waits.ts'
import type {Effects} from './changes/effects.ts'
import type {EngineStats} from './stats/engine-stats.ts'
import type {Eviction} from './reclaim/eviction.ts'
import type {Expiry} from './reclaim/expiry.ts'
import type {Host} from './host.ts'
import type {Defrag} from './keyspace/defrag.ts'
import type {Keyspace} from './keyspace/keyspace.ts'
import type {LatencyMonitor} from './stats/latency.ts'
import type {Parking} from './waiting/parking.ts'
import type {Pause} from './waiting/pause.ts'
import type {PubSub} from './pubsub/pubsub.ts'
import type {Gate} from './replication/gate.ts'
import type {Roles} from './replication/roles.ts'
import type {Session} from './session.ts'
import type {Slowlog} from './stats/slowlog.ts'
import type {Tracking} from './tracking/tracking.ts'
import type {SentinelWatch} from './command/sentinel/watch.ts'
import type {Backups} from './backup/backups.ts'

/** Data, for jobs and whoever else goes over them. */
export interface DataPort {
  readonly keyspace: Keyspace
  readonly effects: Effects
  readonly roles: Roles
  /** Unix ms of the last input. */
  readonly now: number
  /** A random number, 0 <= x < 1. */
  chance(): number
}

/** This node in its cluster. */
export interface ClusterPort {
  readonly nodeId: string
  readonly host: Host
  readonly roles: Roles
  readonly cluster: Cluster | null
  readonly gate: Gate | null
  readonly parking: Parking
  readonly blocking: Blocking
  readonly waits: Waits
  readonly backups: Backups
  readonly users: Users
  readonly table: CommandTable
  readonly minReplicas: number
  readonly diskProblem: string
}

/** What INFO, CONFIG, CLIENT and their kin show and set. */
export interface ServerPort {
  readonly table: CommandTable
  readonly stats: EngineStats
  readonly bucketStats: BucketStats
  readonly latency: LatencyMonitor
  readonly slowlog: Slowlog
  readonly eviction: Eviction
  readonly expiry: Expiry
  readonly defrag: Defrag
  readonly pause: Pause
  readonly pubsub: PubSub
  readonly tracking: Tracking
  readonly monitors: Set<Session>
  readonly idleSettings: Map<string, string>
  readonly isLoading: boolean
  readonly sentinel: SentinelWatch
  minReplicas: number
  unpause(): void
  leave(session: Session): void
}
