/**
 * The interface to the system under test: a cluster that the tester can start, disturb, heal, inspect and shut down.
 * There are drivers for clusters of kv processes, of redis-server processes, and for a cluster that is already running.
 */
import type {Address} from '../../base/address.ts'
import type {FsyncMode} from '../../base/fsync-mode.ts'
import type {Prng} from '../../base/prng.ts'
import type {Access} from '../../client/connection/access.ts'
import type {Moment} from './outages/moments.ts'
import type {Stalls} from './outages/stalls.ts'
import type {Complaint} from './outages/trouble.ts'

/** The faults that the tester can inject. docs/chaos.md describes them, and `FAULTS` in faults.ts lists their needs. */
export type FaultKind =
  | 'stop'
  | 'restart'
  | 'stop-all'
  | 'kill'
  | 'kill-in-stop'
  | 'bounce'
  | 'wipe'
  | 'pause'
  | 'busy'
  | 'partition'
  | 'one-way'
  | 'isolate-leader'
  | 'late'
  | 'slow'
  | 'join'
  | 'leave'
  | 'move'
  | 'power'
  | 'sleep'
  | 'disk-full'
  | 'restart-after-check'
  | 'log-kill'
  | 'log-pause'
  | 'log-cut'

/** The address and folder at which one node's processes run. A place lasts for the whole run, across restarts. */
export interface Place {
  /** n1, n2, ...; the data-log node: log. */
  readonly name: string
  readonly address: Address
  /** The node's standalone port, if it has one. */
  readonly standalone?: Address | undefined
  /** `off` means that the node was never started, or has left the cluster. */
  readonly state: 'off' | 'starting' | 'up' | 'paused' | 'down' | 'stopping'
  readonly pid: number | null
  readonly dataDir?: string
  /** The same as the driver's `access`. */
  readonly access?: Access | undefined
}

/** One fault, from its start until its cause was removed. The cluster may need longer to recover. */
export interface FaultRecord {
  readonly kind: FaultKind
  /** Names of the places. */
  readonly places: readonly string[]
  /** Monotonic ms since the run began. */
  readonly beganMs: number
  /** Null while the fault is active. */
  endedMs: number | null
  /** A description for the report, such as "n3 <-> n1, n2" or "SIGSTOP for 9.0 s". */
  readonly note: string
  /** Why the injection failed, or ''. A failed fault does not count as fired. */
  error: string
  /** The clients had trouble during this fault that only a stall explains. The fault is then repeated. */
  isInStall?: boolean
}

/** True if the fault took place, and the tester could judge its effects. */
export function isProof({error, isInStall}: FaultRecord): boolean {
  return error === '' && !isInStall
}

/** The position and content hash of one copy of a bucket. */
export interface CopyHash {
  readonly bucket: number
  readonly place: string
  readonly epoch: number
  readonly seq: number
  /** A hash of the keys, values and expiry times. Copies with equal content have equal hashes. */
  readonly hash: string
}

export interface Driver {
  /** `name` is 'kv', 'redis' or 'attached'. `version` is for the report: "kv 0.6.0", "redis-server 7.0.15". */
  readonly name: string
  readonly version: string
  /** The faults that the driver can inject into this cluster. The data-log faults need a data-log node. */
  readonly faultKinds: readonly FaultKind[]
  readonly places: readonly Place[]
  /** The `kv proxy` processes that the clients use; absent or empty without proxies. */
  readonly proxies?: readonly Place[]
  /** The tester's recent faults, and the periods of overload. Without this record no outage is judged. */
  readonly moments?: readonly Moment[]
  readonly stalls?: Pick<Stalls, 'periods' | 'totalMs'>
  /** Returns the copies that buckets have lost since the last call. */
  takeDrops?(): readonly Complaint[]
  /** All faults so far, in order; those under way have no end yet. */
  readonly faults: readonly FaultRecord[]
  /** One sentence for each process that exited unexpectedly. Absent if the tester does not own the processes. */
  readonly crashes?: readonly string[]
  /** While true, clients start no operation, because a coming power cut may legitimately lose the latest writes. */
  readonly isResting?: boolean
  /**
   * The most that the nodes' wall clocks may differ. Known after `start`. Absent if all nodes use this machine's clock.
   */
  readonly clocksApartMs?: number
  /** The credentials and TLS settings that clients need, if any. */
  readonly access?: Access | undefined
  /** Starts everything; resolves when clients can use every bucket. */
  start(): Promise<void>
  /** Where clients may connect now: places that are up. */
  addresses(): Address[]
  /**
   * Starts a fault, which ends by itself after a while. `prng` chooses its places and duration. Resolves when the fault
   * has begun, or to null if this kind is not allowed now: for example, it would take a bucket's last copy, or no node
   * is left to stop.
   */
  inject(kind: FaultKind, prng: Prng): Promise<FaultRecord | null>
  /** Ends all faults, and resolves when all nodes run and no link is cut. The cluster may not be healthy yet. */
  heal(): Promise<void>
  /**
   * Returns the cluster's health problems, one sentence each. The list is empty if every bucket is served and has all
   * its copies, no bucket is moving, and all places are members.
   */
  ailments(): Promise<string[]>
  /** Hashes every copy of every bucket. No client may write meanwhile. Null if the system has no such hashes. */
  hashes(): Promise<readonly CopyHash[] | null>
  /** Returns each node's view of the cluster as JSON, for the evidence. Never throws. */
  describe(): Promise<unknown>
  /** Suspends every process (SIGSTOP), to keep the evidence. Absent if the tester does not own the processes. */
  freeze?(): void
  /** Kills every process that the driver started. May be called at any time, and more than once. */
  end(): Promise<void>
}

export interface DriverOptions {
  /** Data nodes at the beginning. */
  readonly nodes: number
  readonly replicas: number
  readonly hasLogNode: boolean
  /** Data nodes open a standalone port, and faults aim at the masters of the databases. */
  readonly isStandalone?: boolean
  /** The first database is spread. */
  readonly isSpread?: boolean
  /** Clients reach the standalone ports through `kv proxy` processes. */
  readonly hasProxies?: boolean
  /** The nodes' fsync mode. Undefined means their default. */
  readonly fsync?: FsyncMode | undefined
  readonly faults: readonly FaultKind[]
  /** Where data dirs, logs and pid files go. */
  readonly folder: string
  /** The ports that an earlier sitting's nodes used. If set, `folder` has that sitting's data dirs. */
  readonly earlierPorts?: readonly number[] | undefined
  /** Injected bugs, for the nodes' KV_PLANT. */
  readonly plants: readonly string[]
  /** Monotonic ms since the run began. */
  now(): number
  /** Adds an event to the report. */
  event(text: string): void
}

/** Where the clients of the workload may connect now: proxies or standalone ports, if there are any. */
export function workAddresses(driver: Driver): Address[] {
  if (driver.proxies?.length) return driver.proxies.map(({address}) => address)
  const ports = driver.places.flatMap(({state, standalone}) => (standalone && state === 'up' ? [standalone] : []))
  return ports.length > 0 ? ports : driver.addresses()
}
