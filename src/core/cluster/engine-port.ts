/** The interfaces through which the cluster layer uses the layers above it. The engine implements them. */
import type {Tuning} from './tuning.ts'
import type {Effects} from '../storage/changes/effects.ts'
import type {ClusterMap} from './map/cluster-map.ts'
import type {Member, MemberInfo} from './map/member.ts'
import type {Links} from './peer/links.ts'
import type {Link} from './peer/link.ts'
import type {PeerCalls} from './peer/calls.ts'
import type {Events} from './events/events.ts'
import type {Stalls} from './peer/stalls.ts'
import type {Eviction} from './reclaim/eviction.ts'
import type {Gate} from './replication/gate.ts'
import type {Roles} from './replication/roles.ts'
import type {ClusterHost} from './cluster-host.ts'
import type {ParkedWork} from './clients.ts'

export interface RelayContext {
  readonly links: Links
  readonly self: MemberInfo
  readonly host: Pick<ClusterHost, 'queuedBytes' | 'flushSoon'>
  readonly stalls: Pick<Stalls, 'ago'>
  /** Monotonic ms. */
  now(): number
  map(): ClusterMap
  /** `starting`: the cluster map does not list this process yet. `gone`: it has left the cluster. */
  standing(): 'starting' | 'leased' | 'unleased' | 'gone'
}

/** Carries published messages and subscription lists between nodes. */
export interface MessageRelay {
  receive(link: Link, type: number, body: Buffer): void
  /** Sends the messages that this node has published so far. `flush` does that too. */
  sendMessages(): void
  flush(): void
  /** The number up to which this node's messages are safe to acknowledge. */
  readonly confirmed: number
  /** `now` is in monotonic ms. */
  tick(now: number): void
  readonly roster: {receive(link: Link, body: Buffer): void; isListening(link: Link): boolean}
}

/** Tells clients which buckets have a new master. */
export interface MoveListener {
  /** Notes that these buckets changed in the cluster map. Null means all buckets. */
  note(map: ClusterMap, buckets: readonly number[] | null): void
  flush(): void
}

export interface ClusterEngine {
  readonly effects: Effects
  readonly databases: {readonly count: number}
  readonly eviction: Eviction
  readonly parking: ParkedWork
  readonly pause: {forDisk(isFull: boolean): void}
  /** The two flags are injected bugs. */
  readonly blocking: {lookAgain(): void; givesTwice: boolean; servesGone: boolean}
  /** The two flags are injected bugs. */
  readonly search: {mayHandOver(peer: Member): boolean; isUngated: boolean; asksOnce: boolean}
  readonly roles: Roles
  readonly calls: PeerCalls
  readonly events: Events
  readonly tracking: {noteLease(hasLease: boolean): void; flush(): void}
  readonly waits: {look(pace: 'turn'): void}
  readonly host: {requestWork(): void}
  readonly users: {readonly nodePassword: string}
  readonly faults: {readonly damaged: {resigned(bucket: number): void}}
  readonly diskProblem: string
  readonly tuning: Tuning
  /** The cluster sets this field. From then on, replies wait until the replicas have the data that they depend on. */
  gate: Gate | null
  /** Puts the databases, users and settings of a changed cluster map into effect. */
  followMap(map: ClusterMap, self: MemberInfo): void
  openRelay(context: RelayContext): MessageRelay
  openMoveNotices(): MoveListener
}
