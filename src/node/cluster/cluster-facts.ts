/**
 * The facts that a node stores beside its Raft log to find its cluster again: the cluster's id and the other members'
 * addresses. The log cannot supply them at startup, because the node does not yet know which entries are committed.
 */
import {isSettingList, type StoredSetting} from '../../core/cluster/map/catalog.ts'
import {LEVEL_FIRST} from '../../base/feature-level.ts'
import {spreadDatabase, type Spread} from '../../base/spread.ts'
import {NO_PAST, type Past} from '../../core/cluster/map/lineage.ts'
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

/** The facts as they are on disk, or null if there are none. */
export type StoredFacts = Readonly<Record<string, unknown>> | null

/** The parsed facts, as of their last save. An undefined field was not stored. */
export interface Facts {
  /** '' if there is none. */
  readonly clusterId: string
  readonly level: number
  /** This node's previous client address. */
  readonly place: NodeAddress | null
  /** The client addresses of the other members. */
  readonly addresses: readonly NodeAddress[]
  /** The peer addresses of the other members. Empty if the node has left. */
  readonly peers: readonly PeerAddress[]
  /** True if the node handed all its buckets to other nodes and left the cluster. */
  readonly hasLeft: boolean
  /** Whether the remaining nodes kept logs when this node left. */
  readonly hasLogs: boolean | undefined
  /** The `--join` of the node's last start. */
  readonly join: readonly NodeAddress[] | undefined
  readonly wantsPassword: boolean
  readonly users: readonly StoredUser[]
  /** The record of members that were given up. */
  readonly past: Past
  /** `replicas` and `settings` are those of the node's last cluster if that ended with this node, or the defaults. */
  readonly replicas: number
  readonly settings: readonly StoredSetting[]
  /** The creation flags of a cluster that ended with this node, after another node had created it. */
  readonly creation: {readonly fsync?: FsyncMode; readonly spread?: Spread} | undefined
  /** For saving the facts again unchanged. */
  readonly asStored: StoredFacts
}

/** The Raft state and the facts that the node's previous incarnation stored. */
export interface Stored {
  readonly storage: RaftStorage
  readonly state: RaftState | null
  readonly facts: Facts
  /**
   * True if the node has left a cluster that still exists in the logs of other nodes. The node then joins no other
   * cluster unless an operator tells it to.
   */
  readonly isBound?: boolean
}

/** Each release has added fields, so any of them may be missing. */
export function parseFacts(asStored: StoredFacts): Facts {
  const {clusterId, level, at, rejoin, peers, hasLogs, join, wantsPassword} = asStored ?? {}
  const {users, marks, givenUp, replicas, settings, creation} = asStored ?? {}
  const addresses = Array.isArray(rejoin) ? (rejoin as NodeAddress[]) : []
  return {
    clusterId: typeof clusterId === 'string' ? clusterId : '',
    level: typeof level === 'number' ? level : LEVEL_FIRST,
    place: (at ?? null) as NodeAddress | null,
    addresses,
    peers: Array.isArray(peers) ? (peers as PeerAddress[]) : [],
    hasLeft: Array.isArray(peers) && peers.length === 0 && addresses.length > 0,
    hasLogs: typeof hasLogs === 'boolean' ? hasLogs : undefined,
    join: Array.isArray(join) ? (join as NodeAddress[]) : undefined,
    wantsPassword: wantsPassword === true,
    users: isUserList(users) ? users : [],
    past: Array.isArray(marks) && Array.isArray(givenUp) ? {marks, givenUp} : NO_PAST,
    replicas: typeof replicas === 'number' ? replicas : REPLICAS_DEFAULT,
    settings: isSettingList(settings) ? settings : [],
    creation: creation as Facts['creation'],
    asStored,
  }
}

export const NO_FACTS = parseFacts(null)

/**
 * Called when the cluster has ended with this node. Stores its replica count, users, settings and need for a password,
 * for the next cluster that starts in this data dir. Errors: none, because no data depends on it.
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
    // Ignore a full or missing disk, so that the node still stops gracefully.
  }
}

/** True if the cluster has ended with this node, and the node starts with the same `--join` as then. */
export function wasLastNode(join: readonly NodeAddress[], {state, facts}: Stored): boolean {
  return state === null && facts.creation !== undefined && !namesOthers(join, facts)
}

/**
 * Returns the addresses at which to look for the cluster. If `--join` names a node of the remembered cluster, the
 * remembered addresses are added, because the node that kept the data may not be among those named.
 */
export function whomToAsk(join: readonly NodeAddress[], facts: Facts): readonly NodeAddress[] {
  if (namesOthers(join, facts)) return join
  return [...join, ...facts.addresses.filter((address) => !join.some((other) => isSame(address, other)))]
}

/** True if `--join` is given, and none of its addresses is among the stored ones. */
export function namesOthers(join: readonly NodeAddress[], facts: Facts): boolean {
  const known = [...facts.addresses, ...(facts.join ?? [])]
  return join.length > 0 && !known.some((address) => join.some((other) => isSame(address, other)))
}

function isSame(a: NodeAddress, b: NodeAddress): boolean {
  return a.host === b.host && a.port === b.port
}

/**
 * Builds the facts to store. `peers` are dialled first at the next start, and are empty if the node has left. `users`
 * are the users in force, which are passed separately because the map may be out of date.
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
  const {wantsPassword, marks, givenUp} = map
  const past = marks.length > 0 && {marks, givenUp}
  const at = {host: self.host, port: self.port}
  return {
    clusterId,
    at,
    peers,
    rejoin,
    ...(wantsPassword && {wantsPassword}),
    ...past,
    ...(peers.length === 0 && {hasLogs: clusterStopProblem(map) === null}),
    ...(users.length > 0 && {users}),
  }
}

/** Returns a member's address, and the details from which `kv cluster check` builds the command to restart it. */
function startFacts({host, port, standalonePort, sentinelPort, isVoterOnly, log}: MemberInfo): NodeAddress {
  const ports = {...(standalonePort && {standalonePort}), ...(sentinelPort && {sentinelPort})}
  return {host, port, ...ports, ...(isVoterOnly && {isVoterOnly}), ...(log && {log})}
}

/** Returns the address together with the stored details of the member at that address, if there are any. */
export function withKeptFacts({host, port}: NodeAddress, facts: Facts): NodeAddress {
  return facts.addresses.find((kept) => isSame(kept, {host, port})) ?? {host, port}
}

/** Saves the facts whenever they have changed. */
export class FactsKeeper {
  readonly #log: NodeLog
  #saved = ''

  constructor(log: NodeLog) {
    this.#log = log
  }

  /** Errors: none. The next call retries a failed save, and missing facts only delay finding the cluster. */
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

  /** Called when the stored facts were wiped, so that the next `save` writes them even if they are unchanged. */
  forget(): void {
    this.#saved = ''
  }
}

/** Writes the initial Raft state of a new cluster, and resolves with it once it is durable. Errors: the disk's. */
export async function writeBootstrap(nodeId: string, storage: RaftStorage): Promise<RaftState> {
  const state = Raft.bootstrap(nodeId)
  const {term, vote, entries, snapshot} = state
  await new Promise<void>((resolve, reject) => {
    const write = {id: 0, term, vote, entries, snapshot, truncateFrom: null}
    // The store retries a failing disk for ever. At startup, fail instead of waiting for it.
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
