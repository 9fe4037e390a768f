/**
 * Checks a backup that is taken under load against the clients' history. To the checker the backup is one more read of
 * every key: the reads begin before the backup, and get their answers from a fresh cluster after `kv restore`. So a
 * backup that lacks an acknowledged write, or has half of a transaction, is a wrong answer like any other.
 */
import {join} from 'node:path'
import {Prng} from '../../../base/prng.ts'
import {takeBackup} from '../../../tools/backup/take-backup.ts'
import {counted} from '../../../tools/text/units.ts'
import {restore} from '../../../tools/restore/restore.ts'
import {KvError} from '../../../errors.ts'
import {ChaosClient} from '../clients/client.ts'
import {workAddresses, type DriverOptions} from '../driver.ts'
import {KvDriver} from '../drivers/kv/kv-driver.ts'
import {BACKUP_NODE} from '../limits.ts'
import {FRESH, checked} from './aftermath.ts'
import {setFsync} from '../../../cli/cluster/fsync.ts'
import type {Kind} from '../../workload/kinds.ts'
import type {WorkClient} from '../../workload/types.ts'
import type {Workload} from '../../workload/workload.ts'
import type {Check} from '../run-record.ts'

/** The kinds of key that never expire, and that one request can read. */
const KINDS: ReadonlySet<Kind> = new Set(['register', 'swap', 'cas', 'ledger', 'field', 'counter', 'pair', 'transfer'])
const STEP_MS = 60_000
/** The longest that the backup may pause writes. Clients give up after 2 s. */
const PAUSE_MS = 1_000
const NO_PROGRESS = {onProgress: () => undefined}

type Read = Parameters<WorkClient['send']>

/**
 * Takes the backup while clients work. Returns the function that restores and checks it, to be called after the clients
 * have stopped. Errors: none; a failure is returned as a check.
 */
export async function backUpUnderLoad(
  driver: KvDriver,
  options: DriverOptions,
  workload: Workload,
  signal: AbortSignal,
): Promise<() => Promise<Check>> {
  const path = join(options.folder, 'backup-under-load')
  const reads: Read[] = []
  const waiting: WorkClient = {send: (...read) => void reads.push(read)}
  for (const key of workload.stored.filter(({kind}) => KINDS.has(kind)))
    workload.readKeys([key], () => undefined, waiting)
  const limits = {timeoutMs: STEP_MS, signal}
  const taken = driver.linked((link) => takeBackup({link, path, maxPauseMs: PAUSE_MS, ...limits, ...NO_PROGRESS}))
  await taken.catch(() => undefined)
  return () =>
    checked('a backup taken under load is restored, and its keys are checked against the history', async () => {
      const fresh = new KvDriver({...options, ...FRESH, tls: driver.tls, folder: join(options.folder, 'from-backup')})
      const end = (): void => void fresh.end()
      signal.addEventListener('abort', end, {once: true})
      try {
        await taken
        await fresh.start().catch((error: unknown) => {
          throw new KvError('E_CONNECT', `The fresh cluster did not come up: ${(error as Error).message}`)
        })
        const choice = {paths: [path], acceptsLoss: false, allowsOpen: false, isDryRun: false}
        const {keys} = await fresh.linked((link) => restore({link, setFsync, ...choice, ...limits, ...NO_PROGRESS}))
        const count = reads.length
        await answer(reads, fresh, options)
        return `${counted(keys, 'key')}, ${counted(count, 'read')}`
      } finally {
        for (const [, , finish] of reads) finish('failed', [], BACKUP_NODE)
        signal.removeEventListener('abort', end)
        await fresh.end()
      }
    })
}

/** Takes the reads out of the list as they get their answers. Errors: E_TIMEOUT. */
async function answer(reads: Read[], fresh: KvDriver, options: DriverOptions): Promise<void> {
  const client = new ChaosClient({
    addresses: () => workAddresses(fresh),
    ports: {isStandalone: options.isStandalone, isSpread: options.isSpread},
    access: fresh.access,
    random: new Prng(1),
    isStubborn: false,
    onOddReply: (text) => options.event(`a restored node answered: ${text}`),
  })
  try {
    for (let read = reads.pop(); read; read = reads.pop()) {
      const [key, requests, finish] = read
      const [outcome, replies] = await new Promise<Parameters<typeof finish>>((resolve) =>
        client.send(key, requests, (...result) => resolve(result)),
      )
      finish(outcome, replies, BACKUP_NODE)
      if (outcome !== 'ok') throw new KvError('E_TIMEOUT', `The restored cluster gave no answer for ${key}.`)
    }
  } finally {
    client.close()
  }
}
