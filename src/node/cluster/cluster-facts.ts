/**
 * The facts that a node stores beside its Raft log to find its cluster again: the cluster's id and the other members'
 * addresses. The log cannot supply them at startup, because the node does not yet know which entries are committed.
 */
import {isSettingList, type StoredSetting} from '../../core/cluster/map/catalog.ts'
import {LEVEL_FIRST} from '../../base/feature-level.ts'
import {spreadDatabase, type Spread} from '../../base/spread.ts'
import {NO_PAST, type Past} from '../../core/cluster/map/lineage.ts'
import {levelNeeded} from '../../core/cluster/map/entry.ts'
import {clusterStopProblem} from '../../core/cluster/map/stops.ts'
import {Raft} from '../../core/cluster/consensus/raft.ts'
import {isUserList, type StoredUser} from '../../record/catalog.ts'
import type {FsyncMode} from '../../base/fsync-mode.ts'
import type {ClusterMap} from '../../core/cluster/map/cluster-map.ts'
import type {RaftState} from '../../core/cluster/consensus/types.ts'
import type {NodeAddress} from '../options.ts'
import type {PeerAddress} from '../peer/peer-net.ts'
import type {NodeLog} from '../log.ts'
import type {RaftStorage, RaftStoreFacts} from '../raft-store/raft-store.ts'
import type {MemberInfo} from '../../core/cluster/map/member.ts'

const REPLICAS_DEFAULT = 1
const DISK_POLL_MS = 20

/** As they were kept; null: there are none. */
export type Facts = Readonly<Record<string, unknown>> | null

/** What was kept of the last life. */
export interface Stored {
  readonly storage: RaftStorage
  readonly state: RaftState | null
  readonly facts: Readonly<Record<string, unknown>> | null
  /**
   * The node has left a cluster that lives on in the logs of other nodes. It takes part in no other cluster unless an
   * operator says so.
   */
  readonly isBound?: boolean
}

/** Empty: none is kept. */
export function keptClusterId(facts: Facts): string {
  const kept = facts?.['clusterId']
  return typeof kept === 'string' ? kept : ''
}

/** The feature level that its cluster had agreed on when this was written. */
export function keptLevel(facts: Facts): number {
  const kept = facts?.['level']
  return typeof kept === 'number' ? kept : LEVEL_FIRST
}

/** Clients of its cluster needed a password when this was written. */
export function keptPassword(facts: Facts): boolean {
  return facts?.['wantsPassword'] === true
}

/** Whether the nodes that stayed kept logs when this one left; undefined: it was not written down. */
export function keptLogs(facts: Facts): boolean | undefined {
  const kept = facts?.['hasLogs']
  return typeof kept === 'boolean' ? kept : undefined
}

/** The users of its cluster when this was written. */
export function keptUsers(facts: Facts): readonly StoredUser[] {
  const kept = facts?.['users']
  return isUserList(kept) ? kept : []
}

/** The settings of the node's last cluster, if it ended with this node. */
export function keptSettings(facts: Facts): readonly StoredSetting[] {
  const kept = facts?.['settings']
  return isSettingList(kept) ? kept : []
}

/** Who was given up before this was written. */
export function keptPast(facts: Facts): Past {
  const {marks, givenUp} = facts ?? {}
  return Array.isArray(marks) && Array.isArray(givenUp) ? {marks, givenUp} : NO_PAST
}

/** The `--join` of the node's last start; undefined: an older kv wrote these facts. */
export function keptJoin(facts: Facts): readonly NodeAddress[] | undefined {
  const kept = facts?.['join']
  return Array.isArray(kept) ? (kept as NodeAddress[]) : undefined
}

/** The flags with which another node had created the cluster that has ended with this one. */
export function keptCreation(facts: Facts): {readonly fsync?: FsyncMode; readonly spread?: Spread} {
  return facts?.['creation'] ?? {}
}

/**
 * The cluster has ended with this node. The next one that starts here gets the same replicas, users and settings, and
 * needs a password if this one did. Errors: none, because no data depends on it.
 */
export async function keepWishes(
  openStore: () => Promise<Stored>,
  {replicas, wantsPassword, fsync, catalog}: Pick<ClusterMap, 'replicas' | 'wantsPassword' | 'fsync' | 'catalog'>,
  join: readonly NodeAddress[],
): Promise<void> {
  const {users, settings, spread} = catalog
  if (replicas === REPLICAS_DEFAULT && !wantsPassword && users.length + settings.length + join.length === 0) return
  try {
    const {storage} = await openStore()
    const lists = {...(users.length > 0 && {users}), ...(settings.length > 0 && {settings})}
    const creation = {fsync, ...(spread?.phase === 'done' && {spread: {...spread, tag: spreadDatabase(catalog)}})}
    const joined = join.length > 0 && {join, creation}
    await storage
      .saveFacts({clusterId: '', replicas, ...(wantsPassword && {wantsPassword}), ...lists, ...joined})
      .finally(() => storage.close())
  } catch {
    // The disk is full or gone. The node still stops gracefully.
  }
}

/** True if the cluster has ended with this node, and the node starts with the same `--join` as then. */
export function wasLastNode(join: readonly NodeAddress[], {state, facts}: Stored): boolean {
  return state === null && facts?.['creation'] !== undefined && !namesOthers(join, facts)
}

/** Copies besides the master that the node's last cluster had, if it ended with this node; else the default. */
export function keptReplicas(facts: Facts): number {
  const kept = facts?.['replicas']
  return typeof kept === 'number' ? kept : REPLICAS_DEFAULT
}

/** Where this node served clients; null: it was not written down. */
export function keptPlace(facts: Facts): NodeAddress | null {
  return (facts?.['at'] ?? null) as NodeAddress | null
}

/** Where the other members serve clients. */
export function keptAddresses(facts: Facts): readonly NodeAddress[] {
  const kept = facts?.['rejoin']
  return Array.isArray(kept) ? (kept as NodeAddress[]) : []
}

/**
 * Where the others are or were, as far as this node knows. Who is told to join some of those that it remembers is told
 * of that cluster: it asks all of them then, since the one that kept the data may not be among those that were named.
 */
export function whomToAsk(join: readonly NodeAddress[], facts: Facts): readonly NodeAddress[] {
  if (namesOthers(join, facts)) return join
  return [...join, ...keptAddresses(facts).filter((address) => !join.some((other) => isSame(address, other)))]
}

/** True if the node is told to join, and remembers none of these addresses. */
export function namesOthers(join: readonly NodeAddress[], facts: Facts): boolean {
  const known = [...keptAddresses(facts), ...(keptJoin(facts) ?? [])]
  return join.length > 0 && !known.some((address) => join.some((other) => isSame(address, other)))
}

function isSame(a: NodeAddress, b: NodeAddress): boolean {
  return a.host === b.host && a.port === b.port
}

/** It gave all it had to others and left. */
export function hasLeft(facts: Facts): boolean {
  return facts?.['peers'] instanceof Array && facts['peers'].length === 0 && keptAddresses(facts).length > 0
}

/**
 * `peers`: those to dial at once at the next start; none if the node has left. `users`: those that hold, since the map
 * may be of the past.
 */
export function factsOf(
  map: ClusterMap,
  self: MemberInfo,
  clusterId: string,
  peers: readonly PeerAddress[],
  users: readonly StoredUser[],
) {
  const others = map.members.filter((member) => member !== null && member.id !== self.id)
  const rejoin = others.map((member) => startFacts(member!))
  const {level, wantsPassword, marks, givenUp} = map
  const past = marks.length > 0 && {marks, givenUp}
  const at = {host: self.host, port: self.port}
  return {
    clusterId,
    at,
    peers,
    rejoin,
    level,
    ...(wantsPassword && {wantsPassword}),
    ...past,
    ...(peers.length === 0 && map.level >= levelNeeded('stopping') && {hasLogs: clusterStopProblem(map) === null}),
    ...(users.length > 0 && {users}),
  }
}

/** A member's address, and what `kv cluster check` needs for the line that starts the member again. */
function startFacts({host, port, standalonePort, sentinelPort, isVoterOnly, log}: MemberInfo): NodeAddress {
  const ports = {...(standalonePort && {standalonePort}), ...(sentinelPort && {sentinelPort})}
  return {host, port, ...ports, ...(isVoterOnly && {isVoterOnly}), ...(log && {log})}
}

/** Adds to an address what the facts know of the member there. */
export function withKeptFacts({host, port}: NodeAddress, facts: Facts): NodeAddress {
  return keptAddresses(facts).find((kept) => isSame(kept, {host, port})) ?? {host, port}
}

/** Writes facts down when they have changed. */
export class FactsKeeper {
  readonly #log: NodeLog
  #saved = ''

  constructor(log: NodeLog) {
    this.#log = log
  }

  /** Errors: none; the next change is written again, and without it a node only finds its cluster later. */
  async save(storage: RaftStorage, facts: RaftStoreFacts): Promise<void> {
    const text = JSON.stringify(facts)
    if (text === this.#saved) return
    this.#saved = text
    try {
      await storage.saveFacts(facts)
    } catch (error) {
      if (this.#saved === text) this.#saved = ''
      this.#log.warn({error: String(error)}, 'the addresses of the peers could not be saved')
    }
  }

  /** They were wiped. */
  forget(): void {
    this.#saved = ''
  }
}

/** The state that a node which founds a cluster begins with, once it is on the disk. Errors: the disk's. */
export async function writeBootstrap(nodeId: string, storage: RaftStorage): Promise<RaftState> {
  const state = Raft.bootstrap(nodeId)
  const {term, vote, entries, snapshot} = state
  await new Promise<void>((resolve, reject) => {
    const write = {id: 0, term, vote, entries, snapshot, truncateFrom: null}
    // A node that starts does not wait for a disk.
    const timer = setInterval(() => void (storage.trouble && end(() => reject(storage.trouble!))), DISK_POLL_MS)
    const end = (settle: () => void): void => {
      clearInterval(timer)
      settle()
    }
    storage.write(
      write,
      () => end(resolve),
      (error) => end(() => reject(error)),
    )
  })
  return state
}
