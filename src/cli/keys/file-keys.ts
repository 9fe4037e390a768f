/** `kv keys` on a backup, a savefile, an RDB file, a data log or a data dir. */
import {keyReports} from '../../datalog/rebuild/content-keys.ts'
import {openContent, pathsIn} from '../../datalog/rebuild/open-content.ts'
import {KvError} from '../../errors.ts'
import {shellQuote} from '../output/shell-quote.ts'
import type {KeyQuery} from '../../base/key-report.ts'
import type {KeyMerger} from './key-totals.ts'

export interface FileKeysOptions {
  readonly path: string
  readonly query: KeyQuery
  readonly merger: KeyMerger
  readonly signal: AbortSignal
  readonly onProgress: () => void
}

/** Adds all keys to the merger. Errors: those of `openContent` and `Content.rebuild`. */
export async function readFileKeys({path, query, merger, signal, onProgress}: FileKeysOptions): Promise<void> {
  const [first, ...others] = await pathsIn(path)
  // Their replicas would be counted twice.
  if (others.length > 0)
    throw new KvError('E_USAGE', `${path} holds the logs of several cores.`, `Name one: kv keys ${shellQuote(first!)}`)
  const content = await openContent(first!)
  try {
    const rebuilt = await content.rebuild({signal, onProgress, mayBeEmpty: true})
    try {
      for await (const report of keyReports(rebuilt, query, signal)) {
        merger.add(report)
        onProgress()
      }
    } finally {
      await rebuilt.close()
    }
  } finally {
    await content.close()
  }
}
