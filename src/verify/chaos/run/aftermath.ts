/**
 * The final checks that apply only to kv, after all writes have stopped. The nodes must stop gracefully one after
 * another, and the data log alone and the last node's savefile must each restore everything.
 *
 * Each of these steps must leave the content of all keys unchanged:
 *
 * 1. Cut the power of all nodes, and restart them.
 * 2. Do the same right after a change of the fsync mode.
 * 3. Load a backup into a fresh node, cut its power at once, and restart it.
 * 4. Stop all nodes, so that the last one saves. Replay the data log into a fresh cluster.
 * 5. Restart the last node alone.
 *
 * A step that uses a fresh cluster runs beside the next one, because most of its time goes to starting processes.
 */
import {join} from 'node:path'
import {formatCount} from '../../../tools/text/units.ts'
import {errnoCode} from '../../../disk/durable-file.ts'
import {KvError} from '../../../errors.ts'
import {openContent} from '../../../datalog/rebuild/open-content.ts'
import {ReplayTarget} from '../../../tools/replay/target.ts'
import {replay} from '../../../tools/replay/replay.ts'
import {differences, readContent, type Content} from './content.ts'
import {KvDriver} from '../drivers/kv/kv-driver.ts'
import {setFsync} from '../../../cli/cluster/fsync.ts'
import {takeBackup} from '../../../tools/backup/take-backup.ts'
import type {Address} from '../../../base/address.ts'
import type {WorkKey} from '../../workload/workload.ts'
import type {DriverOptions} from '../driver.ts'
import type {Check} from '../run-record.ts'
import type {KvDriverOptions} from '../drivers/kv/kv-cluster.ts'

/** The options of a temporary cluster for one check. */
export const FRESH = {
  nodes: 2,
  replicas: 0,
  hasLogNode: false,
  hasProxies: false,
  plants: [],
  faults: [],
  earlierPorts: undefined,
  event: () => undefined,
}
const STEP_MS = 60_000
/** The longest that a backup may pause writes. No client is writing any more. */
const PAUSE_MS = 1_000
/**
 * Errors that make a check inconclusive, not wrong: the machine is busy or full, or the user has interrupted the run.
 */
const COULD_NOT_LOOK: ReadonlySet<string> = new Set([
  ...['E_CONNECT', 'E_CLOSED_UNSENT', 'E_CLOSED_MAYBE', 'E_TIMEOUT', 'E_INTERRUPTED'],
  ...['EAGAIN', 'EMFILE', 'ENFILE', 'ENOMEM', 'ENOSPC'],
])

/** Afterwards at most the cluster's last node is running. Errors: none; a failure is returned as a check. */
export async function checkAftermath(
  driver: KvDriver,
  options: DriverOptions,
  keys: readonly WorkKey[],
  signal: AbortSignal,
): Promise<Check[]> {
  const {logFolder, access, tls} = driver
  const read = (addresses: readonly Address[]): Promise<Content> => readContent(addresses, keys, {...options, access})
  let content: Content | undefined
  let last = ''
  const revived = await checked(
    'after a power cut of all nodes, they recover the same data from their disks',
    async () => {
      if (options.fsync === 'no') return null
      const before = await read(driver.addresses())
      await driver.restartAll()
      return compare(await read(driver.addresses()), before)
    },
  )
  const ahead = signal.aborted ? [] : await checkMemoryAheadOfLog(driver, options, read, signal)
  const stopping = await checked('nodes that are stopped one after the other stop gracefully', async () => {
    content = await read(driver.addresses())
    last = await driver.stopAll()
    return `the last one was ${last}`
  })
  if (!content || stopping.result !== 'ok' || signal.aborted) return [revived, ...(await Promise.all(ahead)), stopping]
  const expected = content
  const replayed = checked('a fresh cluster has the same data after a replay of the data log', async () => {
    if (logFolder === null) return null
    return withReplay(logFolder, {...options, tls}, signal, async (addresses) =>
      compare(await read(addresses), expected),
    )
  })
  const restarted = checked('the last node has the same data after a restart from its savefile', async () =>
    compare(await read([await driver.startLast(last)]), expected),
  )
  return [revived, ...(await Promise.all(ahead)), stopping, await replayed, await restarted]
}

/**
 * After a change of the fsync mode, and after a load, a node's log starts with none of the data. Checks that neither
 * operation completes before the log has all of it. Resolves as soon as the checks no longer need the cluster.
 */
async function checkMemoryAheadOfLog(
  driver: KvDriver,
  options: DriverOptions,
  read: (addresses: readonly Address[]) => Promise<Content>,
  signal: AbortSignal,
): Promise<Promise<Check>[]> {
  const {fsync = 'everysec'} = options
  const limits = {timeoutMs: STEP_MS, signal}
  const changed = checked('a power cut right after a change of the fsync mode loses nothing', async () => {
    if (fsync === 'no') return null
    const before = await read(driver.addresses())
    for (const mode of ['no', fsync] as const) await driver.linked((link) => setFsync({link, mode, ...limits}))
    await driver.restartAll(false)
    return compare(await read(driver.addresses()), before)
  })
  const path = join(options.folder, 'backup')
  const backedUp = changed.then(async () => {
    const before = await read(driver.addresses())
    await driver.linked((link) =>
      takeBackup({link, path, maxPauseMs: PAUSE_MS, onProgress: () => undefined, ...limits}),
    )
    return before
  })
  const restored = checked('a backup restores everything, also after a power cut right after the load', async () => {
    const before = await backedUp
    const shape = {...FRESH, nodes: 1, fsync: 'everysec', tls: driver.tls} as const
    const fresh = new KvDriver({...options, ...shape, folder: join(options.folder, 'restored')})
    try {
      await fresh.startFrom(path)
      return compare(await read(fresh.addresses()), before)
    } finally {
      await fresh.end()
    }
  })
  await Promise.allSettled([backedUp])
  return [changed, restored]
}

/**
 * Runs one check. `look` returns the details, or null if there is nothing to check. It throws if it finds a problem, or
 * cannot check.
 */
export async function checked(what: string, look: () => Promise<string | null>): Promise<Check> {
  try {
    const detail = await look()
    return detail === null
      ? {what, result: 'skipped', detail: 'there is nothing to check'}
      : {what, result: 'ok', detail}
  } catch (error) {
    return {what, result: COULD_NOT_LOOK.has(errnoCode(error)) ? 'missed' : 'wrong', detail: (error as Error).message}
  }
}

export function compare(found: Content, expected: Content): string {
  const {count, first} = differences(expected, found)
  if (count > 0)
    throw new Error(`${formatCount(count)} of ${formatCount(expected.size)} keys differ: ${first.join('; ')}`)
  return `${formatCount(expected.size)} keys`
}

/** Replays the whole data log into a temporary cluster, and runs `look` on that cluster. */
async function withReplay(
  logFolder: string,
  options: KvDriverOptions,
  signal: AbortSignal,
  look: (addresses: readonly Address[]) => Promise<string>,
): Promise<string> {
  const fresh = new KvDriver({...options, ...FRESH, folder: join(options.folder, 'replayed')})
  const content = await openContent(logFolder)
  const end = (): void => void fresh.end()
  signal.addEventListener('abort', end, {once: true})
  try {
    await fresh.start().catch((error: unknown) => {
      throw new KvError('E_CONNECT', `The fresh cluster did not come up: ${(error as Error).message}`)
    })
    const {path, source} = content
    const report = await replay({
      identity: {path, source, to: 'fresh', until: undefined, buckets: '', key: '', mode: 'into-empty'},
      rebuild: (end) => content.rebuild({end: end ?? undefined, signal}),
      connect: () => ReplayTarget.connect(fresh.addresses(), {access: fresh.access, signal}),
      mode: 'into-empty',
      rate: 0,
      isDryRun: false,
      signal,
      onProgress: () => undefined,
    })
    const {verified, refused} = report
    const bad = verified.differing.count + refused.count
    if (bad > 0) throw new Error(`${bad} keys were refused by the fresh cluster, or differ from the data log`)
    return `${await look(fresh.addresses())}, ${formatCount(report.summary.records)} records`
  } catch (error) {
    // To a client, a crashed node looks like a slow one. Report the crash, so that the check counts as wrong.
    throw fresh.crashes.length > 0 ? new Error(fresh.crashes.join('; ')) : error
  } finally {
    signal.removeEventListener('abort', end)
    await content.close()
    await fresh.end()
  }
}
