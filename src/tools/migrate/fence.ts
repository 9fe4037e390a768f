/**
 * The fence: a server of the source refuses all writes, because it is configured to require more replicas than it has.
 * Unlike CLIENT PAUSE it never executes a write later, and it holds for a replica that is promoted.
 *
 * The cluster agrees on the servers and their settings before the first of them is fenced. So any later command can
 * lift the fence.
 */
import {formatAddress, type Address} from '../../base/address.ts'
import {parseBuckets} from '../../base/bucket-ranges.ts'
import {isError} from '../../client/protocol/reply.ts'
import {KvError} from '../../errors.ts'
import {
  FENCE_REPLICAS,
  isActive,
  isHeld,
  keyOfBucket,
  markName,
  type Fenced,
  type Migration,
} from '../../protocol/migration.ts'
import {shellQuote} from '../text/shell-quote.ts'
import {printable, type Shard, type Source} from './source.ts'
import type {Target} from './target.ts'

const REPLICAS = 'min-replicas-to-write'
const MAX_LAG = 'min-replicas-max-lag'

const isAt = (address: Address) => (other: Address) => formatAddress(other) === formatAddress(address)

export function noConfig(address: Address): KvError {
  return new KvError(
    'E_MIGRATION',
    `${formatAddress(address)} forbids CONFIG, so it cannot be fenced. Nothing was changed.`,
    'Give its user +config. Or make sure that all writers use kv or are stopped, and add --no-fence.',
  )
}

/**
 * Reads the current settings of all servers that are not in `known`, and adds them to it. Tests CONFIG SET by writing a
 * value back unchanged. Errors: E_MIGRATION, those of `Source`.
 */
export async function planFence(source: Source, shards: readonly Shard[], known: readonly Fenced[]): Promise<Fenced[]> {
  const servers = shards.flatMap(({master, replicas}) => [...replicas, master]).filter((one) => !known.some(isAt(one)))
  const found = servers.map(async ({host, port}): Promise<Fenced> => {
    const address = {host, port}
    const [replicasToWrite, maxLag] = await Promise.all(
      [REPLICAS, MAX_LAG].map((name) => source.setting(address, name)),
    )
    if (!replicasToWrite || !maxLag || isError(await source.send(address, ['CONFIG', 'SET', MAX_LAG, maxLag])))
      throw noConfig(address)
    return {host, port, replicasToWrite, maxLag}
  })
  return [...known, ...(await Promise.all(found))]
}

/** Fences replicas first, so that a failover meanwhile finds them fenced. Errors: E_MIGRATION, those of `Source`. */
export async function raiseFence(source: Source, shards: readonly Shard[], fenced: readonly Fenced[]): Promise<void> {
  const raise = async (address: Address): Promise<void> => {
    // A lag of 0 turns the check off.
    if (fenced.find(isAt(address))!.maxLag === '0') await source.call(address, ['CONFIG', 'SET', MAX_LAG, 10])
    await source.call(address, ['CONFIG', 'SET', REPLICAS, FENCE_REPLICAS])
  }
  await all(shards.flatMap(({replicas}) => replicas.map(raise)))
  await all(shards.map(({master}) => raise(master)))
  await all(shards.map((shard) => proveFence(source, shard)))
}

/** Like Promise.all, but fails only when all requests have ended, so that none can arrive after the fence is lifted. */
async function all(work: readonly Promise<void>[]): Promise<void> {
  await Promise.allSettled(work)
  await Promise.all(work)
}

/** Tests the fence with a write that would change nothing. */
async function proveFence(source: Source, {master, slots}: Shard): Promise<void> {
  const reply = await source.send(master, ['DEL', markName(keyOfBucket(parseBuckets(slots)![0] ?? 0))])
  if (isError(reply) && reply.text.startsWith('NOREPLICAS')) return
  const said = isError(reply) ? `answers a write with ${printable(reply.text)}` : 'still takes writes'
  throw new KvError('E_MIGRATION', `${formatAddress(master)} ${said} after it was fenced.`)
}

/** Makes the fence outlast a restart. Returns the servers that have no configuration file, or cannot write it. */
export async function saveFence(source: Source, fenced: readonly Fenced[]): Promise<Fenced[]> {
  const replies = await Promise.all(fenced.map((one) => source.send(one, ['CONFIG', 'REWRITE']).catch(() => null)))
  return fenced.filter((_, i) => replies[i] !== 'OK')
}

/** Returns the servers that could not be reached. */
async function liftFence(source: Source, fenced: readonly Fenced[]): Promise<Fenced[]> {
  const lifted = await Promise.allSettled(
    fenced.map(async (server) => {
      await source.call(server, ['CONFIG', 'SET', REPLICAS, server.replicasToWrite])
      await source.call(server, ['CONFIG', 'SET', MAX_LAG, server.maxLag])
    }),
  )
  return fenced.filter((_, i) => lifted[i]!.status === 'rejected')
}

/** The command with which an operator lifts a server's fence by hand. */
export function liftCommand({host, port, replicasToWrite, maxLag}: Fenced): string {
  const lag = maxLag === '0' ? ` ${MAX_LAG} 0` : ''
  return `redis-cli -h ${shellQuote(host)} -p ${port} CONFIG SET ${REPLICAS} ${shellQuote(replicasToWrite)}${lag}`
}

/**
 * Ends the hold of `tried` and lifts its fence. The cluster agrees on that first, since a late `done` beside a lifted
 * fence would make two masters. Returns the migration afterwards: `done` if that has won, and with the servers that are
 * still fenced. Errors: those of `Target.change`.
 */
export async function giveUpCutover(target: Target, source: Source, tried: Migration): Promise<Migration> {
  const isSame = (now: Migration | null): now is Migration => isActive(now) && now.hold?.id === tried.hold?.id
  const agreed = await target.change((now) => (isSame(now) && now.phase === 'holding' ? {phase: 'lifting'} : null))
  // A later cutover has the fence now.
  if (agreed.phase === 'done' || (isHeld(agreed) && !isSame(agreed))) return agreed
  const left = await liftFence(source, tried.fenced)
  return target.change((now) => (isSame(now) ? {fenced: left, ...(isHeld(now) && {phase: 'following'})} : null))
}
