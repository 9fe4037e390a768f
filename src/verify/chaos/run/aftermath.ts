/**
 * The final checks that apply only to kv, after all writes have stopped. The nodes must stop gracefully one after
 * another, and the data log alone and the last node's savefile must each restore everything.
 *
 * Each of these steps must leave the content of all keys unchanged:
 *
 * 1. Cut the power of all nodes, and restart them.
 * 2. Do the same right after a change of the fsync mode.
 * 3. Load a backup into a fresh node, cut its power at once, and restart it.
 * 4. Stop the data-log node, and replay its log into a fresh node.
 * 5. Stop the other nodes, so that the last one saves. Restart that one alone.
 *
 * A step that uses a fresh node runs beside the next one, because most of its time goes to starting processes. A short
 * run that is late leaves out all but the first step and the replay.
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
import type {Settings} from '../settings.ts'

/** The options of a temporary cluster for one check. */
export const FRESH = {
  nodes: 1,
  replicas: 0,
  hasLogNode: false,
  hasProxies: false,
  plants: [],
  faults: [],
  earlierPorts: undefined,
  event: () => undefined,
}
/** A run of up to a minute must end within two. It begins no step that it can do without after this time. */
const SHORT_RUN = {durationMs: 60_000, lateMs: 90_000}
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

const NO_TIME = 'a short run has no time for it on this machine'

type Read = (addresses: readonly Address[]) => Promise<Content>

/** Afterwards the cluster may be stopped. Errors: those of the first read; a later failure is returned as a check. */
export async function checkAftermath(
  driver: KvDriver,
  options: DriverOptions & Pick<Settings, 'durationMs'>,
  keys: readonly WorkKey[],
  signal: AbortSignal,
): Promise<Check[]> {
  const {logFolder, access, tls} = driver
  const {fsync = 'everysec', durationMs} = options
  const read: Read = (addresses) => readContent(addresses, keys, {...options, access})
  const content = await read(driver.addresses())
  const compareAt = async (addresses: readonly Address[]): Promise<string> => compare(await read(addresses), content)
  const ifTime: typeof checked = async (what, look) => {
    const isLate = durationMs <= SHORT_RUN.durationMs && options.now() > SHORT_RUN.lateMs
    return isLate || signal.aborted ? {what, result: 'skipped', detail: NO_TIME} : checked(what, look)
  }
  const limits = {timeoutMs: STEP_MS, signal}

  const revived = await checked(
    'after a power cut of all nodes, they recover the same data from their disks',
    async () => {
      if (fsync === 'no') return null
      await driver.restartAll()
      return compareAt(driver.addresses())
    },
  )
  // After this change, and after a load, a journal starts with none of the data. Neither may end before it has all.
  const changed = await ifTime('a power cut right after a change of the fsync mode loses nothing', async () => {
    if (fsync === 'no') return null
    for (const mode of ['no', fsync] as const) await driver.linked((link) => setFsync({link, mode, ...limits}))
    await driver.restartAll(false)
    return compareAt(driver.addresses())
  })
  const backedUp = Promise.withResolvers<void>()
  const restored = ifTime('a backup restores everything, also after a power cut right after the load', async () => {
    const path = join(options.folder, 'backup')
    await driver.linked((link) =>
      takeBackup({link, path, maxPauseMs: PAUSE_MS, onProgress: () => undefined, ...limits}),
    )
    backedUp.resolve()
    return withLoaded(path, {...options, tls}, compareAt)
  })
  await Promise.race([backedUp.promise, restored])
  if (signal.aborted) return [revived, changed, await restored]
  const logStopped = driver.stopLog()
  const replayed = checked('a fresh cluster has the same data after a replay of the data log', async () => {
    await logStopped
    if (logFolder === null) return null
    return withReplay(logFolder, {...options, tls}, signal, compareAt)
  })
  await Promise.allSettled([logStopped])
  const saved = await ifTime(
    'nodes stop gracefully one after the other, and the last one has all data after a restart from its savefile',
    async () => compareAt([await driver.startLast(await driver.stopAll())]),
  )
  return [revived, changed, await restored, await replayed, saved]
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

/** Runs `look` on a temporary node that has loaded the backup, lost its power and started again. */
async function withLoaded(
  backup: string,
  options: KvDriverOptions,
  look: (addresses: readonly Address[]) => Promise<string>,
): Promise<string> {
  const fresh = new KvDriver({...options, ...FRESH, fsync: 'everysec', folder: join(options.folder, 'restored')})
  try {
    await fresh.startFrom(backup)
    return await look(fresh.addresses())
  } finally {
    await fresh.end()
  }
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
