/**
 * `counts.json` in the journal's folder: about how many keys each bucket has, so that a restart can size the indexes
 * before it fills them. The file is only a hint. It is not synced, and a start ignores one that it cannot use.
 *
 *   {"version": 1, "keys": [one number for each bucket]}
 */
import {readFile, writeFile} from 'node:fs/promises'
import {join} from 'node:path'
import {BUCKET_COUNT} from '../../constants.ts'
import type {Keyspace} from '../../core/storage/keyspace/keyspace.ts'

const NAME = 'counts.json'
const VERSION = 1
/** The file is rewritten when the number of keys has changed by this fraction, and by at least CHANGED_KEYS_MIN. */
const CHANGED_SHARE = 1 / 16
const CHANGED_KEYS_MIN = 10_000

/**
 * Returns [] if the file is unusable. Counts that add up to more than `journalBytes` are rejected too, so that a wrong
 * file cannot make the node allocate much memory.
 */
export async function readKeyCounts(dir: string, journalBytes: number): Promise<readonly number[]> {
  try {
    const {version, keys} = JSON.parse(await readFile(join(dir, NAME), 'utf8')) as {version: unknown; keys: number[]}
    const isValid = version === VERSION && keys.every((count) => Number.isInteger(count) && count >= 0)
    return isValid && keys.reduce((sum, count) => sum + count, 0) <= journalBytes ? keys : []
  } catch {
    return []
  }
}

export class KeyCountWriter {
  readonly #path: string
  #writtenKeys = 0

  constructor(dir: string) {
    this.#path = join(dir, NAME)
  }

  /** Errors: none, because the journal reports a failing disk. */
  async update(keyspace: Pick<Keyspace, 'keyCount' | 'bucketCount'>): Promise<void> {
    const change = Math.abs(keyspace.keyCount - this.#writtenKeys)
    if (change < Math.max(CHANGED_KEYS_MIN, CHANGED_SHARE * this.#writtenKeys)) return
    this.#writtenKeys = keyspace.keyCount
    const keys = Array.from({length: BUCKET_COUNT}, (_, bucket) => keyspace.bucketCount(bucket))
    await writeFile(this.#path, `${JSON.stringify({version: VERSION, keys})}\n`, {mode: 0o600}).catch(() => undefined)
  }
}
