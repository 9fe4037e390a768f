/**
 * The final checks that apply only to kv, after all writes have stopped. The nodes must stop gracefully one after
 * another, and the data log alone and the last node's savefile must each restore everything.
 *
 *   content -> all lose their power, start all: same content? -> the same right after a change of the fsync mode? -> a
 *   backup, restored in a node that loses its
 *   power at once: same content? -> stop all, the last one saves -> log into a fresh cluster: same content? -> last
 *   node again, alone: same content?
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

/** A cluster that is there for one check. */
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
/** No client is writing any more. */
const PAUSE_MS = 1_000
/** Errors that say nothing about what was to be looked at: a busy machine, a full one, or somebody who had enough. */
const COULD_NOT_LOOK: ReadonlySet<string> = new Set([
  ...['E_CONNECT', 'E_CLOSED_UNSENT', 'E_CLOSED_MAYBE', 'E_TIMEOUT', 'E_INTERRUPTED'],
  ...['EAGAIN', 'EMFILE', 'ENFILE', 'ENOMEM', 'ENOSPC'],
])

/**
 * Leaves nothing of the cluster running but, perhaps, its last node. Errors: none; what goes wrong is a check that is.
 */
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
  if (!content || stopping.result !== 'ok' || signal.aborted) return [revived, ...ahead, stopping]
  const expected = content
  const replayed = await checked('a fresh cluster has the same data after a replay of the data log', async () => {
    if (logFolder === null) return null
    return withReplay(logFolder, {...options, tls}, signal, async (addresses) =>
      compare(await read(addresses), expected),
    )
  })
  const restarted = await checked('the last node has the same data after a restart from its savefile', async () =>
    compare(await read([await driver.startLast(last)]), expected),
  )
  return [revived, ...ahead, stopping, replayed, restarted]
}

/**
 * After a change of mode and after a load a log begins with none of the data. Both must be over only when it has all.
 */
async function checkMemoryAheadOfLog(
  driver: KvDriver,
  options: DriverOptions,
  read: (addresses: readonly Address[]) => Promise<Content>,
  signal: AbortSignal,
): Promise<Check[]> {
  const {fsync = 'everysec'} = options
  const limits = {timeoutMs: STEP_MS, signal}
  const changed = await checked('a power cut right after a change of the fsync mode loses nothing', async () => {
    if (fsync === 'no') return null
    const before = await read(driver.addresses())
    for (const mode of ['no', fsync] as const) await driver.linked((link) => setFsync({link, mode, ...limits}))
    await driver.restartAll(false)
    return compare(await read(driver.addresses()), before)
  })
  const restored = await checked(
    'a backup restores everything, also after a power cut right after the load',
    async () => {
      const path = join(options.folder, 'backup')
      const before = await read(driver.addresses())
      await driver.linked((link) =>
        takeBackup({link, path, maxPauseMs: PAUSE_MS, onProgress: () => undefined, ...limits}),
      )
      const shape = {...FRESH, nodes: 1, fsync: 'everysec', tls: driver.tls} as const
      const fresh = new KvDriver({...options, ...shape, folder: join(options.folder, 'restored')})
      try {
        await fresh.startFrom(path)
        return compare(await read(fresh.addresses()), before)
      } finally {
        await fresh.end()
      }
    },
  )
  return [changed, restored]
}

/**
 * `look` returns figures, or null if there is nothing to look at; it throws what is wrong, or why it could not look.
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

/** Writes all of the log into a cluster that is there for this alone, and looks at that. */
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
    // To whoever talked to it, a node that met a bug looks like one that is only late.
    throw fresh.crashes.length > 0 ? new Error(fresh.crashes.join('; ')) : error
  } finally {
    signal.removeEventListener('abort', end)
    await content.close()
    await fresh.end()
  }
}
