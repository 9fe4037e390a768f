/**
 * The file `stale.json` in a node's own log. It names the buckets of which the log has only a stale copy
 * (core/cluster/stale-copies.ts). The log's entries cannot say that: they are a correct history, which other nodes have
 * continued. Without the file, no bucket is known to be stale.
 *
 *   {"version": 1, "clusterId": "<40 hex>", "buckets": "0-99,200"}
 */
import {readFile, rm} from 'node:fs/promises'
import {join} from 'node:path'
import {formatBuckets, parseBuckets} from '../base/bucket-ranges.ts'
import {errnoCode, replaceFile} from '../disk/durable-file.ts'
import {KvError} from '../errors.ts'

const FILE = 'stale.json'
const VERSION = 1

export interface StaleNote {
  readonly clusterId: string
  /** Ascending. */
  readonly buckets: readonly number[]
}

/** Removes the file if there is no bucket. Errors: the disk's. */
export async function writeStaleNote(dir: string, {clusterId, buckets}: StaleNote): Promise<void> {
  if (buckets.length === 0) return rm(join(dir, FILE), {force: true})
  const text = JSON.stringify({version: VERSION, clusterId, buckets: formatBuckets(buckets)})
  await replaceFile(join(dir, FILE), Buffer.from(`${text}\n`))
}

/** Null: there is none. Errors: E_LOG_DAMAGED, and the disk's. */
export async function readStaleNote(dir: string): Promise<StaleNote | null> {
  const path = join(dir, FILE)
  let note: unknown = null
  try {
    note = JSON.parse(await readFile(path, 'utf8'))
  } catch (error) {
    if (errnoCode(error) === 'ENOENT' || errnoCode(error) === 'ENOTDIR') return null
    if (!(error instanceof SyntaxError)) throw error
  }
  const {version, clusterId, buckets: ranges} = (note ?? {}) as Record<string, unknown>
  const buckets = typeof ranges === 'string' ? parseBuckets(ranges) : null
  if (version === VERSION && typeof clusterId === 'string' && buckets) return {clusterId, buckets}
  const hint = 'It names the buckets of which this log is stale. Remove it only if no other node can have newer data.'
  throw new KvError('E_LOG_DAMAGED', `${path} is damaged, or from a newer kv.`, hint)
}
