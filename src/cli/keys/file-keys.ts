/** `kv keys` on a backup, a savefile, an RDB file, a data log or a data dir. */
import {keyReports} from '../../datalog/rebuild/content-keys.ts'
import {openContent, pathsIn} from '../../datalog/rebuild/open-content.ts'
import {KvError} from '../../errors.ts'
import {shellQuote} from '../../tools/text/shell-quote.ts'
import type {KeyQuery} from '../../base/monitoring/key-report.ts'
import type {KeyMerger} from './key-totals.ts'

export interface FileKeysOptions {
  readonly path: string
  readonly query: KeyQuery
  readonly merger: KeyMerger
  readonly signal: AbortSignal
  readonly onProgress: () => void
  /** Gets a line for each kind of key in a Redis file that kv cannot hold, such as those of modules. */
  readonly onSkipped: (line: string) => void
}

/** Adds all keys to the merger. Errors: those of `openContent` and `Content.rebuild`. */
export async function readFileKeys(options: FileKeysOptions): Promise<void> {
  try {
    await read(options)
  } catch (error) {
    // A file of no known kind is tried as a savefile, and that error's hint names a flag of `kv node start`.
    if (!(error instanceof KvError) || error.code !== 'E_SAVEFILE') throw error
    throw new KvError(error.code, error.message, 'Name a backup, an RDB file, a savefile or a data log.')
  }
}

async function read({path, query, merger, signal, onProgress, onSkipped}: FileKeysOptions): Promise<void> {
  const [first, ...others] = await pathsIn(path)
  // The cores replicate each other's buckets, so keys would be counted twice.
  if (others.length > 0)
    throw new KvError(
      'E_USAGE',
      `${path} holds the journals of several cores.`,
      `Name one: kv keys ${shellQuote(first!)}`,
    )
  await using held = new AsyncDisposableStack()
  const content = await openContent(first!, {
    skipsUnsupported: true,
    onFindings: (found) => found.unsupportedLines().forEach(onSkipped),
  })
  held.defer(() => content.close())
  const rebuilt = await content.rebuild({signal, onProgress, mayBeEmpty: true})
  held.defer(() => rebuilt.close())
  for await (const report of keyReports(rebuilt, query, signal)) {
    merger.add(report)
    onProgress()
  }
}
