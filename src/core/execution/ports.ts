/**
 * The engine's interfaces for commands and jobs. engine.ts imports all parts, so none of them may import it. Code that
 * needs less uses a narrower interface. Parts other than commands declare what they need from the engine in their own
 * files.
 */
import type {HandedLogins} from './session/handed-logins.ts'
import type {Users} from './acl/users.ts'
import type {Figures} from './stats/ledger.ts'
import type {Blocking, BlockedRequest} from './waiting/blocking.ts'
import type {Tuning} from '../cluster/tuning.ts'
import type {Cluster} from '../cluster/cluster.ts'
import type {CommandTable} from './command/command-table.ts'
import type {LateReply, Waits} from './waiting/waits.ts'
import type {Effects} from '../storage/changes/effects.ts'
import type {EngineStats} from './stats/engine-stats.ts'
import type {Events} from '../cluster/events/events.ts'
import type {Eviction} from '../cluster/reclaim/eviction.ts'
import type {Expiry} from '../cluster/reclaim/expiry.ts'
import type {Faults} from './faults/faults.ts'
import type {Host} from './host.ts'
import type {Defrag} from '../storage/keyspace/defrag.ts'
import type {Keyspace} from '../storage/keyspace/keyspace.ts'
import type {Parking} from './waiting/parking.ts'
import type {Pause} from './waiting/pause.ts'
import type {PubSub} from './pubsub/pubsub.ts'
import type {Gate} from '../cluster/replication/gate.ts'
import type {Roles} from '../cluster/replication/roles.ts'
import type {MemberInfo} from '../cluster/map/member.ts'
import type {Session} from './session/session.ts'
import type {PeerCalls} from '../cluster/peer/calls.ts'
import type {Tracking} from './tracking/tracking.ts'
import type {SentinelWatch} from './sentinel/watch.ts'
import type {Backups} from './backup/backups.ts'
import type {Saves} from './backup/saves.ts'
import type {Undos} from './undo/undos.ts'
import type {PeerRelay} from './pubsub/relay.ts'
import type {Search} from './search/search.ts'

/** Access to the data, for jobs and other code that walks the keyspace. */
export interface DataPort {
  readonly keyspace: Keyspace
  readonly effects: Effects
  readonly roles: Roles
  /** Unix ms of the last input. */
  readonly now: number
  /** A random number, 0 <= x < 1. */
  chance(): number
}

/** The transactions over several buckets: commit/commits.ts. */
export interface CommitsPort {
  /** Those that this node has committed for its clients, their further tries, and the waits on this node. */
  readonly counts: {readonly transactions: number; readonly retries: number; readonly waits: number}
  readonly hasPrepared: boolean
  /** This node's clients whose transaction waits for the end of a CLIENT PAUSE. */
  readonly paused: ReadonlySet<Session>
  /** This node's clients that block on keys of several buckets. */
  readonly blocked: ReadonlySet<Session>
  /** Any node's clients that block on this node's keys and on others. */
  readonly sleepers: {
    readonly keyCount: number
    isWaitedFor(name: string): boolean
    comesBefore(key: Buffer, blocked: BlockedRequest): boolean
    wakeAll(): void
  }
  startedServing(bucket: number): void
  work(): void
  tick(): void
}

/** The parts of the engine that concern this node's place in its cluster. */
export interface ClusterPort {
  readonly nodeId: string
  readonly host: Host
  readonly roles: Roles
  readonly cluster: Cluster | null
  readonly gate: Gate | null
  readonly parking: Parking
  readonly blocking: Blocking
  readonly waits: Waits
  readonly commits: CommitsPort
  readonly calls: PeerCalls
  readonly backups: Backups
  readonly saves: Saves
  readonly undos: Undos
  readonly search: Search
  readonly events: Events
  readonly faults: Faults
  readonly users: Users
  readonly table: CommandTable
  readonly eviction: Eviction
  readonly tuning: Tuning
  readonly diskProblem: string
}

/**
 * The state of a node that waits with --bootstrap-expect. `waiter` is sent to other nodes, and `reason` is shown to
 * people.
 */
export interface BootstrapWait {
  /** Absent if the node remembers a cluster, so that it must not take part in creating another. */
  readonly waiter?: object
  readonly reason: string
}

/** The cluster map of another node, for a node that starts and has no current one. */
export interface BorrowedMap {
  /**
   * Returns null if no other node is known to serve the bucket. After `later`, the session is woken when the answer has
   * arrived.
   */
  masterOf(bucket: number, session: Session): MemberInfo | 'later' | null
}

/** A setting's name in lower case, and a value. */
export type Assignment = readonly [name: string, value: string]

export interface SettingsChange {
  readonly session: Session
  /** The new values, which this node has already validated. */
  readonly assignments: readonly Assignment[]
  /**
   * The previous values, if the change is part of a transaction, which has already applied it here and replied.
   * Otherwise null.
   */
  readonly undo: readonly Assignment[] | null
  /** Null in a transaction. */
  readonly reply: LateReply | null
  /** notify-keyspace-events is set for the cluster ports too, and not only for the databases. */
  readonly isForAllPorts?: boolean
}

/** Settings for the whole cluster: server/config/config-cluster.ts. */
export interface SharedSettings {
  /** The values that the node was started with, for the settings that can change. */
  readonly startValues: ReadonlyMap<string, string>
  /** The flag, variable or line that gave a setting its start value. A default has none. */
  readonly origins: ReadonlyMap<string, string>
  readonly hasFile: boolean
  change(change: SettingsChange): void
}

/** The statistics of a whole cluster. `counters` is null if this node cannot know them now. */
export interface ClusterFigures {
  readonly counters: Figures | null
  readonly gauges: Figures
}

/** Statistics for the whole cluster: server/cluster-stats.ts. */
export interface SharedStats {
  /** The last known figures. Null if this node's own statistics are all that there is. */
  readonly figures: ClusterFigures | null
  /** Like `Rounds.join` (sizes/rounds.ts): calls `done` when `figures` is fresh. */
  refresh(done: () => void, insists?: boolean): boolean
}

/** The parts of the engine that INFO, CONFIG, CLIENT and related commands show and set. */
export interface ServerPort {
  readonly table: CommandTable
  readonly stats: EngineStats
  readonly settings: SharedSettings
  readonly clusterStats: SharedStats
  readonly eviction: Eviction
  readonly expiry: Expiry
  readonly defrag: Defrag
  readonly pause: Pause
  readonly pubsub: PubSub
  readonly relay: PeerRelay | null
  readonly tracking: Tracking
  readonly handedLogins: HandedLogins
  readonly monitors: Set<Session>
  readonly isLoading: boolean
  borrowedMap: BorrowedMap | null
  readonly bootstrap: BootstrapWait | null
  readonly sentinel: SentinelWatch
  unpause(): void
  leave(session: Session): void
}
