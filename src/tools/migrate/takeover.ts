/**
 * `kv migrate cutover --use-copy`: kv takes over with the copy that it has, because the old server is dead or has lost
 * its data. Writes that had not reached the follower are lost, as in a failover of Redis.
 */
import {KvError} from '../../errors.ts'
import {withSubscribersDropped, type Fenced, type Migration, type ShardReport} from '../../protocol/migration.ts'
import {counted} from '../text/units.ts'
import {
  CATCH_UP_MS,
  gainWarnings,
  runningFollower,
  tidy,
  waiter,
  type CutoverOptions,
  type CutoverResult,
} from './cutover.ts'
import {planFence, raiseFence} from './fence.ts'
import {newId} from './target.ts'
import {parseBuckets} from '../../base/bucket-ranges.ts'
import type {Shard} from './source.ts'

const UNCOMPARED = 'kv cannot compare permissions with a dead server: the warnings of `kv migrate start` still hold.'

/** Errors: E_MIGRATION, E_REFUSED, E_TIMEOUT, E_INTERRUPTED, those of kv's connections. */
export async function takeOver(options: CutoverOptions): Promise<CutoverResult> {
  const {target, migration, confirm} = options
  if (migration.phase === 'done') return {...(await tidy(options, migration)), pauseMs: null}
  requireWholeCopy(migration)
  const shards = await livingShards(options)
  const isFollowing = (await runningFollower(target).catch(() => null)) !== null
  if (shards !== null && isFollowing) {
    const text = 'The old server answers and the follower runs, so no write has to be lost.'
    throw new KvError('E_MIGRATION', text, 'Run `kv migrate cutover` without --use-copy.')
  }
  const keys = await target.countKeys(parseBuckets(migration.buckets)!)
  const loss = `kv takes over with its copy of ${counted(keys, 'key')}. Writes that the follower has not applied are lost.`
  await confirm([loss, ...(shards === null ? [UNCOMPARED] : await gainWarnings(options, shards[0]!))].join(' '))
  if (isFollowing) await untilDrained(options)
  const beganMs = performance.now()
  const fenced = shards === null || !options.fences ? migration.fenced : await fence(options, shards)
  const done = await target.change((now) => {
    requireWholeCopy(now)
    return now.phase === 'done' ? null : {phase: 'done', fenced, ...withSubscribersDropped(now)}
  })
  const pauseMs = Math.round(performance.now() - beganMs)
  if (shards !== null) return {...(await tidy(options, done)), pauseMs}
  const tidied = await tidy({...options, source: null}, done)
  return {
    ...tidied,
    pauseMs,
    notes: ['If the old server starts again, it takes writes that kv never sees. Disable it.'],
  }
}

function requireWholeCopy(migration: Migration | null): asserts migration is Migration {
  if (migration !== null && !/^(copying|abort)/.test(migration.phase)) return
  const hint = 'Load a backup of the old server with `kv import`, after `kv migrate abort`.'
  throw new KvError('E_MIGRATION', "kv has only a part of the old server's data, so it cannot take over.", hint)
}

/** Null: a master does not answer. */
async function livingShards({source}: CutoverOptions): Promise<readonly Shard[] | null> {
  try {
    const {shards} = await source.topology()
    await Promise.all(shards.map(({master}) => source.info(master, 'replication')))
    return shards
  } catch (error) {
    // A wrong password does not mean that the server is dead.
    if (!(error instanceof KvError) || /^E_(AUTH|TLS|USAGE)$/.test(error.code)) throw error
    return null
  }
}

/** The cluster learns of the servers first, so that `kv migrate abort` can lift the fence. */
async function fence({target, source, migration}: CutoverOptions, shards: readonly Shard[]): Promise<Fenced[]> {
  const fenced = await planFence(source, shards, migration.fenced)
  await target.change(() => ({fenced}))
  await raiseFence(source, shards, fenced)
  return fenced
}

/** Waits until kv has applied all that the follower has received, except an incomplete transaction. */
async function untilDrained(options: CutoverOptions): Promise<void> {
  const {target} = options
  const hold = {id: newId(), ms: CATCH_UP_MS}
  await target.change((now) =>
    now?.phase === 'following' || now?.phase === 'holding' ? {phase: 'holding', hold} : null,
  )
  const isDrained = ({step, applied, incomplete = 0, received, checked}: ShardReport): boolean =>
    step !== 'streaming' || (applied + incomplete >= received && checked === hold.id)
  await waiter(options, performance.now() + CATCH_UP_MS)(
    () => 'the follower has not applied all that it has received',
    async () => (await runningFollower(target).catch(() => null))?.shards.every(isDrained) ?? true,
  )
}
