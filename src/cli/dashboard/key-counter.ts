/**
 * The dashboard's view of `kv keys`. The masters read all their keys for it, so it runs only when somebody asks, and
 * once for all who ask meanwhile.
 */
import {NO_PREFIX, type KeySum} from '../../base/monitoring/key-report.ts'
import {KvError} from '../../errors.ts'
import {countOf} from '../../tools/cluster/cluster-state.ts'
import {readClusterKeys} from '../keys/cluster-keys.ts'
import {KeyMerger} from '../keys/key-totals.ts'
import {nameText} from '../keys/keys-text.ts'
import type {ClusterLink} from '../../tools/cluster/cluster-link.ts'
import type {KeysView, PrefixRow} from './frame.ts'

const ASK_TIMEOUT_MS = 3_000
const SAMPLE_MS = 2_000
const QUERY = {prefix: '', db: null, separators: ':', depth: 1, top: 10}

export class KeyCounter {
  readonly #link: ClusterLink
  readonly #signal: AbortSignal
  #counting: Promise<KeysView | string> | null = null

  /** `link`: the observer's, which knows the nodes that are still running. */
  constructor(link: ClusterLink, signal: AbortSignal) {
    this.#link = link
    this.#signal = signal
  }

  /** A string says why the keys cannot be read. */
  count(): Promise<KeysView | string> {
    return (this.#counting ??= this.#read().finally(() => (this.#counting = null)))
  }

  async #read(): Promise<KeysView | string> {
    using link = this.#link.fork(ASK_TIMEOUT_MS)
    const merger = new KeyMerger(QUERY.top)
    try {
      const options = {link, query: QUERY, merger, sampleMs: SAMPLE_MS, signal: this.#signal, onProgress() {}}
      const {hottest, missingBuckets} = await readClusterKeys(options)
      const {total, prefixes, otherPrefixes, largest, databases} = merger.totals
      const named = (db: number | null, text: string): string =>
        db === null || databases.length === 1 ? text : `db${db} ${text}`
      const rows = prefixes.map((sum) =>
        rowOf(named(sum.db, sum.prefix === NO_PREFIX ? '(no prefix)' : nameText(sum.prefix!)), sum),
      )
      return {
        time: Date.now(),
        total: rowOf('', total),
        missingBuckets: countOf(missingBuckets),
        prefixes: otherPrefixes.keys > 0 ? [...rows, rowOf('(others)', otherPrefixes)] : rows,
        largest: largest.map(({db, key, type, bytes}) => ({name: named(db, nameText(key)), type, bytes})),
        hottest:
          hottest?.map(({db, key, requestsPerSecond}) => ({name: named(db, nameText(key)), requestsPerSecond})) ?? [],
      }
    } catch (error) {
      if (!(error instanceof KvError)) throw error
      return `${error.message} ${error.hint ?? ''}`
    }
  }
}

function rowOf(name: string, {keys, bytes, bytesWithoutTtl}: KeySum): PrefixRow {
  return {name, keys, bytes, bytesWithoutTtl}
}
