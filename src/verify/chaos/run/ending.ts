/**
 * The checks at the end of a run. The faults stop, and the cluster must recover completely.
 *
 *   heal -> every bucket can be written -> the cluster is healthy -> clients stop -> all keys are read
 *   -> the ledger is read through every node -> all copies of a bucket are equal
 */
import {formatAddress, type Address} from '../../../base/address.ts'
import {BUCKET_COUNT} from '../../../constants.ts'
import {operationCount} from '../../checker/totals.ts'
import {counted, formatCount} from '../../../tools/text/units.ts'
import {bucketKeys, writeAll} from './writable-buckets.ts'
import {endsWithin, pause} from '../deadline.ts'
import {workAddresses} from '../driver.ts'
import {CHAOS_HEAL_TIMEOUT_MS} from '../limits.ts'
import type {Workload, WorkKey} from '../../workload/workload.ts'
import type {WorkClient} from '../../workload/types.ts'
import type {CopyHash, Driver} from '../driver.ts'
import type {CheckerTotals} from '../../checker/history.ts'
import type {Check} from '../run-record.ts'

/** After the last fault all buckets are to be writable within this. */
const CHAOS_WRITABLE_TARGET_MS = 2_000
const POLL_MS = 100
/** A key that could not be read is tried again, since a busy machine may be late. */
const READ_TRIES = 3
const NAMES_MAX = 5

export interface Ending {
  readonly driver: Driver
  readonly workload: Workload
  readonly prefix: string
  /** The number of copies that each bucket should have. */
  readonly copies: number
  /** Creates a client that tries `first` before other nodes, if given. */
  makeClient(first: Address | undefined): WorkClient & {close(): void}
}

/** Ends the faults within `patienceMs`, and waits until the cluster is healthy. Clients keep working meanwhile. */
export async function healAll({driver, prefix}: Ending, patienceMs: number): Promise<Check[]> {
  const timeoutMs = CHAOS_HEAL_TIMEOUT_MS
  const keys = bucketKeys(prefix)
  // A fault that does not end in time is a problem of the cluster or of the tester. The run is inconclusive at best.
  const isOver = await endsWithin(patienceMs, driver.heal())
  const beganMs = performance.now()
  const isLate = deadlineOf(driver, timeoutMs)
  const stuck = await writeAll(driver, keys, isLate)
  const tookMs = performance.now() - beganMs
  const target = `the target on an idle machine is ${seconds(CHAOS_WRITABLE_TARGET_MS)}`
  const writable: Check = {
    what: 'every bucket can be written after the faults',
    result: stuck.length === 0 ? 'ok' : 'wrong',
    ...(stuck.length === 0 && tookMs > CHAOS_WRITABLE_TARGET_MS && {isSlow: true}),
    detail:
      stuck.length === 0
        ? `all ${formatCount(BUCKET_COUNT)} after ${seconds(tookMs)}; ${target}`
        : `${formatCount(stuck.length)} buckets accepted no write within ${seconds(timeoutMs)}`,
  }
  const left = await ailmentsLeft(driver, isLate)
  const healed: Check = {
    what: 'the cluster heals: all nodes are members, all buckets have their copies, no bucket is moving',
    result: left.length === 0 ? 'ok' : 'wrong',
    detail: left.length === 0 ? `after ${seconds(performance.now() - beganMs)}` : left.slice(0, NAMES_MAX).join(' '),
  }
  if (isOver) return [writable, healed]
  const late = `some are still active after ${seconds(patienceMs)}`
  return [writable, healed, {what: 'the tester can end all faults', result: 'missed', detail: late}]
}

/**
 * Returns a function that says whether the cluster has had its time. The time in which a process got no CPU does not
 * count. If the machine never recovers, the limit on all final checks ends the run as inconclusive.
 */
export function deadlineOf({stalls}: Pick<Driver, 'stalls'>, timeoutMs: number): () => boolean {
  const unstalledMs = (): number => performance.now() - (stalls?.totalMs ?? 0)
  const untilMs = unstalledMs() + timeoutMs
  return () => unstalledMs() > untilMs
}

/** Polls until the cluster is healthy, and returns the problems that remain when the time is up. */
async function ailmentsLeft(driver: Driver, isLate: () => boolean): Promise<string[]> {
  for (;;) {
    const ailments = await driver.ailments().catch((error: unknown) => [(error as Error).message])
    if (ailments.length === 0 || isLate()) return ailments
    await pause(POLL_MS)
  }
}

/** Reads every key, and reads the ledger through every node. The replies go to the checker like all others. */
export async function readBack(ending: Ending): Promise<Check[]> {
  const {workload, driver} = ending
  const keys = workload.stored
  const unread = await readKeys(ending, keys, undefined)
  const ledger = workload.keys.filter(({kind}) => kind === 'ledger')
  const addresses = workAddresses(driver)
  const through = await Promise.all(
    addresses.map(async (address) => {
      const client = ending.makeClient(address)
      try {
        return (await readKeys(ending, ledger, client)).map(({key}) => `${key} through ${formatAddress(address)}`)
      } finally {
        client.close()
      }
    }),
  )
  const all = `${formatCount(ledger.length)} keys through ${addresses.length} addresses`
  return [
    readCheck(
      'every key can be read at the end',
      unread.map(({key}) => key),
      `${formatCount(keys.length)} keys`,
    ),
    readCheck('every ledger key is read through every node or proxy', through.flat(), all),
  ]
}

async function readKeys(
  {workload}: Ending,
  keys: readonly WorkKey[],
  client: WorkClient | undefined,
): Promise<readonly WorkKey[]> {
  let left = keys
  for (let i = 0; i < READ_TRIES && left.length > 0; i++) {
    left = await new Promise<readonly WorkKey[]>((resolve) => workload.readKeys(left, resolve, client))
  }
  return left
}

function readCheck(what: string, unread: readonly string[], all: string): Check {
  if (unread.length === 0) return {what, result: 'ok', detail: all}
  const names = unread.slice(0, NAMES_MAX).join(', ')
  return {what, result: 'wrong', detail: `${unread.length} reads failed (${all}): ${names}`}
}

/** Checks that all copies of each bucket have the same position and content. No client may be writing. */
export async function compareCopies({driver, copies}: Ending): Promise<Check> {
  const what = 'all copies of each bucket are equal'
  const hashes = await driver.hashes()
  if (hashes === null) return {what, result: 'skipped', detail: `not supported for this cluster (${driver.version})`}
  const wrong: string[] = []
  let buckets = 0
  for (const [bucket, all] of Map.groupBy(hashes, (copy) => copy.bucket)) {
    buckets++
    const places = new Set(all.map(stateOf))
    if (places.size > 1)
      wrong.push(`bucket ${bucket}: ${all.map((copy) => `${copy.place} ${stateOf(copy)}`).join(', ')}`)
    else if (all.length < copies) wrong.push(`bucket ${bucket} has ${all.length} of ${copies} copies`)
  }
  if (buckets < BUCKET_COUNT) wrong.push(`${BUCKET_COUNT - buckets} buckets have no copy`)
  const detail =
    wrong.length === 0
      ? `${formatCount(buckets)} buckets, ${formatCount(hashes.length)} copies`
      : wrong.slice(0, NAMES_MAX).join('; ')
  return {what, result: wrong.length === 0 ? 'ok' : 'wrong', detail}
}

/** A process that exits by itself has hit a bug, even if no client noticed. */
export function countCrashes({crashes}: Driver): Check {
  const what = 'no process exited by itself or had an internal error'
  if (!crashes) return {what, result: 'skipped', detail: 'the tester does not watch these processes'}
  const isOk = crashes.length === 0
  return {what, result: isOk ? 'ok' : 'wrong', detail: isOk ? '' : crashes.slice(0, NAMES_MAX).join('; ')}
}

export function decided(totals: CheckerTotals): Check {
  const {undecided} = totals
  const what = 'the history of every key is checked completely'
  if (undecided === 0) return {what, result: 'ok', detail: `${formatCount(operationCount(totals))} operations`}
  const detail = `${counted(undecided, 'key')} had too many concurrent operations, so part of the history is unchecked`
  return {what, result: 'skipped', detail}
}

function stateOf({epoch, seq, hash}: CopyHash): string {
  return `${epoch}.${seq} ${hash}`
}

export function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`
}
