/** Collects the cluster's state from each kv process separately, because some may be wrong, slow or silent. */
import {Connection} from '../../../../client/connection/connection.ts'
import {isError, replyText} from '../../../../client/protocol/reply.ts'
import {parseState, type ClusterState} from '../../../../tools/cluster/cluster-state.ts'
import {BUCKET_COUNT, COPYHASH_BUCKETS_MAX} from '../../../../constants.ts'
import {KvError} from '../../../../errors.ts'
import {pause} from '../../deadline.ts'
import type {Address} from '../../../../base/address.ts'
import type {HistoryPage} from '../../../../base/monitoring/cluster-event.ts'
import type {CopyHash} from '../../driver.ts'
import type {Access} from '../../../../client/connection/access.ts'

const CONNECT_TIMEOUT_MS = 1_000
const REPLY_TIMEOUT_MS = 3_000
const HASH_TIMEOUT_MS = 60_000
const FOLLOW_MS = 300

/** A place that can be asked. */
export interface Asked {
  readonly name: string
  readonly address: Address
  readonly access?: Access | undefined
}

/** Returns each place's view of the cluster, by name. A place that does not answer in time is left out. */
export async function statesOf(places: readonly Asked[]): Promise<Map<string, ClusterState>> {
  const states = new Map<string, ClusterState>()
  const asking = places.map(async (place) => {
    const state = await stateOf(place).catch(() => null)
    if (state) states.set(place.name, state)
  })
  await Promise.all(asking)
  return states
}

/** Errors: E_CONNECT and related codes, E_PROTOCOL. */
export async function stateOf(place: Asked): Promise<ClusterState> {
  const text = await ask(place, ['CLUSTER', 'STATE'], REPLY_TIMEOUT_MS)
  return parseState(text, place.address)
}

/** The cluster's events with a higher id than `afterId`. Errors: E_CONNECT and related codes, E_REPLY. */
export async function eventsOf(place: Asked, afterId: number): Promise<HistoryPage['events']> {
  const text = await ask(place, ['CLUSTER', 'EVENTS', String(afterId)], REPLY_TIMEOUT_MS)
  return (JSON.parse(text) as HistoryPage).events
}

/** Returns the state with the highest revision. */
export function newestOf(states: Iterable<ClusterState>): ClusterState | null {
  let newest: ClusterState | null = null
  for (const state of states) if (!newest || state.revision > newest.revision) newest = state
  return newest
}

/** Asks the places again and again until `end` settles, and returns the newest state. Errors: those of `end`. */
export async function newestUntil(end: Promise<unknown>, places: readonly Asked[]): Promise<ClusterState | null> {
  const states: ClusterState[] = []
  let isOver = false
  const follow = async (place: Asked, i: number): Promise<void> => {
    for (; !isOver; await pause(FOLLOW_MS))
      await stateOf(place).then(
        (state) => (states[i] = state),
        () => null,
      )
  }
  await Promise.all([end.finally(() => (isOver = true)), ...places.map(follow)])
  return newestOf(Object.values(states))
}

/** True if some bucket has no in-sync copy but that of this member. */
export function hasOnlyCopy({members, ranges}: Pick<ClusterState, 'members' | 'ranges'>, id: string | null): boolean {
  const own = members.find((member) => member.id === id)?.slot
  return ranges.some(([, , master, replicas]) => {
    const slots = [master, ...replicas].filter((slot) => slot >= 0)
    return slots.length > 0 && slots.every((slot) => slot === own)
  })
}

/**
 * True if this member had begun to leave and had not finished. If all nodes were leaving, their copies and votes were
 * moving to one of them, and that one may have the only vote.
 */
export function wasLeaving({members}: Pick<ClusterState, 'members'>, id: string | null): boolean {
  return members.some((member) => member.id === id && member.isLeaving)
}

/** True if this member is not leaving, or is still a master or a voter. The cluster may not survive without it. */
export function isNeeded({members}: Pick<ClusterState, 'members'>, id: string): boolean {
  return members.some((member) => member.id === id && (!member.isLeaving || member.masters > 0 || member.isVoter))
}

async function ask({address, access}: Asked, request: readonly string[], replyTimeoutMs: number): Promise<string> {
  const connection = await Connection.connect(address, {
    ...access,
    connectTimeoutMs: CONNECT_TIMEOUT_MS,
    replyTimeoutMs,
  })
  try {
    const reply = await connection.send(request)
    if (isError(reply)) throw new KvError('E_REPLY', reply.text)
    return replyText(reply) ?? ''
  } finally {
    connection.close()
  }
}

type HashLine = readonly [bucket: number, epoch: number, seq: number, hash: string]

/**
 * Returns the position and hash of every copy that the map counts as in sync. If a node lacks such a copy, its hash is
 * empty. `placeOf` finds a member by its id. Errors: E_CONNECT and related codes if a node that has copies does not
 * answer.
 */
export async function hashesOf(
  state: ClusterState,
  placeOf: (id: string) => Asked | undefined,
): Promise<readonly CopyHash[]> {
  const holders = new Map<number, {readonly name: string; readonly lines: ReadonlyMap<number, HashLine>}>()
  for (const {id, slot, copies} of state.members) {
    const place = placeOf(id)
    if (place && copies > 0) holders.set(slot, {name: place.name, lines: await hashLines(place)})
  }
  const hashes: CopyHash[] = []
  for (const [first, last, master, replicas] of state.ranges) {
    for (const slot of [master, ...replicas]) {
      const holder = holders.get(slot)
      for (let bucket = first; bucket <= last; bucket++) {
        const [, epoch, seq, hash] = holder?.lines.get(bucket) ?? [bucket, 0, 0, '']
        hashes.push({bucket, place: holder?.name ?? 'nobody', epoch, seq, hash})
      }
    }
  }
  return hashes
}

async function hashLines({address, access}: Asked): Promise<ReadonlyMap<number, HashLine>> {
  const lines = new Map<number, HashLine>()
  const connection = await Connection.connect(address, {...access, replyTimeoutMs: HASH_TIMEOUT_MS})
  try {
    for (let first = 0; first < BUCKET_COUNT; first += COPYHASH_BUCKETS_MAX) {
      const last = Math.min(first + COPYHASH_BUCKETS_MAX, BUCKET_COUNT) - 1
      const reply = await connection.send(['CLUSTER', 'COPYHASH', String(first), String(last)])
      if (isError(reply)) throw new KvError('E_REPLY', reply.text)
      for (const line of JSON.parse(replyText(reply) ?? '[]') as HashLine[]) lines.set(line[0], line)
    }
  } finally {
    connection.close()
  }
  return lines
}
