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
/** The file is written when the number of keys has changed by this share, and at least by so many. */
const CHANGED_SHARE = 1 / 16
const CHANGED_KEYS_MIN = 10_000

/** No journal has more keys than bytes, so a wrong file cannot make a start take much memory. */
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
