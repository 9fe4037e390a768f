/**
 * Moves masters by hand. The cluster does the work, and this file issues the orders in batches and repeats lost ones. A
 * node without a copy of the bucket is assigned one, and the intended master becomes the bucket's target. If the
 * command stops midway, ordered moves still complete and the other buckets stay, so there is nothing to undo.
 *
 * During a rebalance, the leader takes buckets from a node that has more than its share, unless it knows that an
 * operator wants them there (core/cluster/planner/operator-orders.ts). So the command also claims the buckets that are
 * already in place, and repeats that for each new leader.
 */
import {formatBuckets} from '../../base/bucket-ranges.ts'
import {COPIES_MAX, PLAN_BUCKETS_MAX} from '../../constants.ts'
import {KvError} from '../../errors.ts'
import {BucketTable, isAlone, memberById, memberName} from '../../tools/cluster/cluster-state.ts'
import {formatCount} from '../../tools/text/units.ts'
import {untilState} from '../../tools/cluster/wait.ts'
import type {ClusterLink} from '../../tools/cluster/cluster-link.ts'
import type {ClusterState, MemberState} from '../../tools/cluster/cluster-state.ts'

const NOBODY = -1
const PAUSE_MS_MIN = 25
const PAUSE_MS_MAX = 500

export interface Blocked {
  readonly buckets: string
  readonly reason: string
}

export interface MoveGroup {
  /** The id of the current master. */
  readonly from: string
  readonly buckets: string
  readonly count: number
  /** The number of these buckets of which the target has no copy yet. */
  readonly toCopy: number
}

export interface MovePlan {
  readonly to: MemberState
  /** The buckets that are still to be moved, ascending. `groups` has the same buckets by their master. */
  readonly moving: readonly number[]
  readonly groups: readonly MoveGroup[]
  /** The buckets of which the target is already master, with no move planned. */
  readonly there: readonly number[]
  readonly already: number
  readonly blocked: readonly Blocked[]
}

/** Plans the move. Errors: E_USAGE if the target cannot be a master. */
export function planBuckets(state: ClusterState, buckets: readonly number[], toId: string): MovePlan {
  const to = requireTarget(state, toId)
  const table = new BucketTable(state)
  const moving: number[] = []
  const blocked = new Map<string, number[]>()
  const groups = new Map<string, number[]>()
  const there: number[] = []
  for (const bucket of buckets) {
    const obstacle = obstacleOf(state, table, bucket, to)
    if (table.master[bucket] === to.slot && table.target[bucket] === NOBODY) there.push(bucket)
    else if (obstacle !== undefined) add(blocked, obstacle, bucket)
    else {
      moving.push(bucket)
      add(groups, memberAt(state, table.master[bucket]!)!.id, bucket)
    }
  }
  return {
    to,
    moving,
    there,
    already: there.length,
    groups: [...groups].map(([from, list]) => ({
      from,
      buckets: formatBuckets(list),
      count: list.length,
      toCopy: list.filter((bucket) => !table.isInSync(bucket, to.slot)).length,
    })),
    blocked: [...blocked].map(([reason, list]) => ({reason, buckets: formatBuckets(list)})),
  }
}

/** The node, if it can be master of buckets. Errors: E_USAGE, E_NOT_FOUND. */
export function requireTarget(state: ClusterState, id: string): MemberState {
  if (isAlone(state)) throw new KvError('E_USAGE', 'That node is in no cluster: there is nowhere to move buckets to.')
  const to = memberById(state, id)
  if (!to) throw new KvError('E_NOT_FOUND', `Node ${id} is not in the cluster any more.`)
  const problem = to.isDown
    ? 'is down'
    : to.isLeaving
      ? 'is leaving the cluster'
      : to.isVoterOnly
        ? 'holds no buckets'
        : undefined
  if (problem === undefined) return to
  throw new KvError('E_USAGE', `${memberName(to)} ${problem}.`, 'See `kv node list` for others.')
}

/** Why the bucket cannot go there now. */
function obstacleOf(state: ClusterState, table: BucketTable, bucket: number, to: MemberState): string | undefined {
  const master = memberAt(state, table.master[bucket]!)
  if (!master) return 'lost: no node has it'
  if (master.isDown) return `its master ${memberName(master)} is down`
  const needsCopy = !table.isInSync(bucket, to.slot) && table.syncing[bucket] !== to.slot
  return needsCopy && table.copyCount(bucket) >= COPIES_MAX ? 'no room for another copy' : undefined
}

function memberAt({members}: ClusterState, slot: number): MemberState | undefined {
  return members.find((member) => member.slot === slot)
}

function add<K>(lists: Map<K, number[]>, key: K, bucket: number): void {
  const list = lists.get(key)
  if (list) list.push(bucket)
  else lists.set(key, [bucket])
}

export interface MoveOptions {
  readonly link: ClusterLink
  readonly buckets: readonly number[]
  readonly toId: string
  readonly timeoutMs: number
  readonly signal: AbortSignal
  readonly onProgress: (done: number, total: number) => void
}

export interface MoveResult {
  readonly moved: number
  readonly already: number
  readonly blocked: readonly Blocked[]
}

/**
 * Resolves when the target is master of every bucket that can move there. Errors: as `planBuckets`, E_TIMEOUT,
 * E_INTERRUPTED, E_REPLY.
 */
export async function moveBuckets(options: MoveOptions): Promise<MoveResult> {
  const {link, buckets, toId, onProgress} = options
  let total = -1
  let already = 0
  let left = 0
  let toldAbout: string | null = null
  const standing = (): {text: string; hint: string} => ({
    text: `${formatCount(total - left)} of ${formatCount(total)} buckets have moved. Moves in progress will finish.`,
    hint: 'Run the same command again to resume.',
  })
  const planNow = (state: ClusterState): MovePlan => {
    try {
      return planBuckets(state, buckets, toId)
    } catch (error) {
      if (total < 0 || !(error instanceof KvError)) throw error
      const done = `${formatCount(total - left)} of ${formatCount(total)} buckets had moved, the others stay where they are.`
      throw new KvError(error.code, `${error.message} ${done}`, error.hint)
    }
  }
  const beganMs = performance.now()
  const pauseMs = (): number => pauseAfter(performance.now() - beganMs, total - left, left)
  return untilState(link, {...options, standing, pauseMs}, async (state) => {
    if (total >= 0 && isAwaited(state, toId)) return undefined
    const plan = planNow(state)
    if (total < 0) {
      total = plan.moving.length
      already = plan.already
    }
    left = plan.moving.length
    // The count can grow, if another operator or the planner moves some buckets away again.
    total = Math.max(total, left)
    onProgress(total - left, total)
    const balancer = state.isBalancing ? `${state.leader} ${state.term}` : ''
    // The claim also keeps a database from following its clients.
    if (!state.members.some(({standalonePort}) => standalonePort)) toldAbout ??= ''
    if (balancer !== toldAbout && (await claim(link, plan))) toldAbout = balancer
    if (left === 0) return {moved: plan.already - already, already, blocked: plan.blocked}
    for (const entry of ordersFor(state, plan)) await link.change(entry)
    return undefined
  })
}

/**
 * The pause before the next poll. Each poll costs the node some milliseconds, so a long move is polled seldom, but well
 * before the buckets in transit can have arrived.
 */
export function pauseAfter(elapsedMs: number, done: number, left: number): number {
  const expectedMs = elapsedMs * (done === 0 ? 1 : Math.min(left, PLAN_BUCKETS_MAX) / done)
  return Math.min(PAUSE_MS_MAX, Math.max(PAUSE_MS_MIN, Math.min(expectedMs, 2 * elapsedMs) / 4))
}

/** The node is down, but the cluster waits for it with the copy of a heavy bucket. */
function isAwaited(state: ClusterState, id: string): boolean {
  return memberById(state, id)?.isDown === true && state.moves.some(({to}) => to === id)
}

/**
 * Tells the leader that the buckets already on the target must stay there. This order changes nothing in the map.
 * Returns false if there is no leader.
 */
async function claim(link: ClusterLink, {to, there}: MovePlan): Promise<boolean> {
  return there.length === 0 || link.change({type: 'target', node: to.id, buckets: formatBuckets(there)})
}

/** The map entries that the move still needs, for as many buckets as may be in transit at once. */
function ordersFor(state: ClusterState, {to, moving}: MovePlan): Readonly<Record<string, unknown>>[] {
  const table = new BucketTable(state)
  const {slot, id} = to
  const unassign = new Map<number, number[]>()
  const assign: number[] = []
  const target: number[] = []
  const untarget: number[] = []
  const isOrdered = (bucket: number): boolean => table.target[bucket] === slot
  let room = PLAN_BUCKETS_MAX - moving.filter(isOrdered).length
  for (const bucket of moving) {
    if (isOrdered(bucket) || room-- <= 0) continue
    if (table.master[bucket] === slot) {
      // The bucket was about to move elsewhere. Cancel that, and claim it as `claim` does.
      untarget.push(bucket)
      target.push(bucket)
      continue
    }
    if (!table.isInSync(bucket, slot) && table.syncing[bucket] !== slot) {
      if (table.syncing[bucket] !== NOBODY) add(unassign, table.syncing[bucket]!, bucket)
      assign.push(bucket)
    }
    target.push(bucket)
  }
  const entries = [...unassign].map(([other, list]) => ({
    ...{type: 'unassign', node: memberAt(state, other)?.id, buckets: formatBuckets(list)},
  }))
  return [
    ...entries,
    ...(untarget.length > 0 ? [{type: 'untarget', buckets: formatBuckets(untarget)}] : []),
    ...(assign.length > 0 ? [{type: 'assign', node: id, buckets: formatBuckets(assign)}] : []),
    ...(target.length > 0 ? [{type: 'target', node: id, buckets: formatBuckets(target)}] : []),
  ]
}
