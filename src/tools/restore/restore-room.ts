/**
 * Makes sure that the data of a restore fits every node. An empty cluster has placed its buckets by their number, so it
 * may have several large databases on one node. If that node would be nearly full, the planner gets the sizes
 * beforehand, and moves the buckets while they are still empty.
 */
import {BUCKET_COUNT} from '../../constants.ts'
import {KvError} from '../../errors.ts'
import {SPREAD_TAG} from '../../base/spread.ts'
import {CACHE_EXCESS, type Restore} from '../../protocol/restore.ts'
import {rebalance} from '../cluster/rebalance.ts'
import {BucketTable, addressOf, type ClusterState} from '../cluster/cluster-state.ts'
import {pollUntil, untilState} from '../cluster/wait.ts'
import {formatBytes} from '../text/units.ts'
import {roomsFor, type Room} from '../cluster/target-room.ts'
import type {TargetOptions} from './restore-target.ts'

const NEARLY_FULL = 0.9
/**
 * A bucket is placed by its size if it has at least this share of all data, and HEAVY_FACTOR times the average size of
 * the other buckets.
 */
const HEAVY_SHARE = 1 / 512
const HEAVY_FACTOR = 16
/** A node frees deleted keys in the background. */
const FREEING_MS = 5_000

/** Waits until no bucket is moving, and returns the state. Errors: E_TIMEOUT, E_INTERRUPTED. */
export function untilAtRest({link, timeoutMs, signal}: TargetOptions): Promise<ClusterState> {
  const standing = (): {text: string; hint: string} => ({
    text: 'buckets of the cluster are still moving.',
    hint: 'Run this again when `kv cluster check --wait` exits 0.',
  })
  return untilState(link, {timeoutMs, signal, standing}, async (state) =>
    state.isBalancing || state.moves.length > 0 ? undefined : state,
  )
}

/** For an empty cluster. `bytes`: by bucket. Errors: E_TIMEOUT, E_INTERRUPTED. */
export async function placeLargeBuckets(options: TargetOptions, bytes: Float64Array): Promise<void> {
  const state = await untilAtRest(options)
  const rooms = await roomsFor(state, options.link, bytes)
  if (!rooms.some(({needed, used, limit}) => needed + used > NEARLY_FULL * limit)) return
  const total = bytes.reduce((sum, one) => sum + one)
  const large = [...bytes.keys()].filter((bucket) => bytes[bucket]! >= HEAVY_SHARE * total)
  const usualBytes = Math.ceil(large.reduce((rest, bucket) => rest - bytes[bucket]!, total) / BUCKET_COUNT) || 1
  const heavy = large.filter((bucket) => bytes[bucket]! >= HEAVY_FACTOR * usualBytes)
  if (heavy.length === 0 || state.members.filter(({copies}) => copies > 0).length <= state.wantedCopies) return
  await weigh(
    options,
    heavy.map((bucket) => ({bucket, bytes: bytes[bucket]!, usualBytes})),
  )
  await rebalance({...options, isWaiting: true, onProgress: () => undefined})
}

async function weigh(options: TargetOptions, weights: readonly {bucket: number; bytes: number}[]): Promise<void> {
  const standing = (): {text: string; hint: string} => ({
    text: 'the cluster has not agreed on the sizes of the large buckets.',
    hint: 'See `kv cluster check`, then run this again.',
  })
  await untilState(options.link, {...options, standing}, async (state) => {
    const {master} = new BucketTable(state)
    const open = weights.filter(
      ({bucket, bytes}) => !state.heavy?.some((one) => one.bucket === bucket && one.bytes === bytes),
    )
    for (const {id, slot} of state.members) {
      const own = open.filter(({bucket}) => master[bucket] === slot)
      if (own.length > 0) await options.link.change({type: 'weights', node: id, weights: own})
    }
    return open.length === 0 ? true : undefined
  })
}

interface Leeway {
  /** Keys were deleted a moment ago. */
  readonly isFreeing?: boolean
  readonly isCache?: boolean | undefined
}

/** True if every node evicts keys at its limit, or will with this policy of the file. */
export async function evictsAtLimit({link}: TargetOptions, filePolicy?: string): Promise<boolean> {
  const rooms = await roomsFor(await link.state(), link, new Float64Array(BUCKET_COUNT))
  return rooms.every(({policy}) => policy !== '' && (filePolicy ?? policy) !== 'noeviction')
}

/** Returns the first node that would exceed its limit with `bytes` more, given by bucket. */
export function lackOfRoom(
  {link}: TargetOptions,
  bytes: Float64Array,
  {isFreeing = false, isCache = false}: Leeway = {},
): Promise<Room | undefined> {
  const isFull = ({needed, used, limit}: Room): boolean => needed + used > limit * (isCache ? 1 + CACHE_EXCESS : 1)
  const find = async (): Promise<Room | undefined> => (await roomsFor(await link.state(), link, bytes)).find(isFull)
  return pollUntil(find, (full) => !full, {timeoutMs: isFreeing ? FREEING_MS : 0})
}

/** `into`: the database that is to be written, if only one is. */
export function tooSmall({member, needed, used, limit, limitName}: Room, into: Restore['into']): KvError {
  const isSpread = into?.tag === SPREAD_TAG
  const other =
    into && !isSpread ? `move the database with \`kv buckets move db${into.database} --to NODE\`` : 'add nodes'
  return new KvError(
    'E_TARGET',
    `${addressOf(member)} would need ${formatBytes(needed + used)} with this data, and ${limitName} is ${formatBytes(limit)}.`,
    `Raise the limit with \`kv config set maxmemory SIZE\`, or ${other}.${isSpread ? '' : ' An ordinary database must fit one node.'}`,
  )
}
