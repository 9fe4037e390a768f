import {Args, Flags} from '@oclif/core'
import {DEPTH_MAX, SAMPLE_MS_MAX, TOP_MAX, type KeyQuery} from '../src/base/monitoring/key-report.ts'
import {countOf} from '../src/tools/cluster/cluster-state.ts'
import {untilInterrupted} from '../src/tools/cluster/wait.ts'
import {clusterFlags} from '../src/cli/connection/cluster-flags.ts'
import {BaseCommand} from '../src/cli/framework/base-command.ts'
import {amountOf, wholeNumber} from '../src/cli/framework/flags.ts'
import {prose} from '../src/cli/framework/help-text.ts'
import {counted, formatCount} from '../src/tools/text/units.ts'
import {readClusterKeys} from '../src/cli/keys/cluster-keys.ts'
import {KeyMerger} from '../src/cli/keys/key-totals.ts'
import {keysJson, keysText, type KeysResult} from '../src/cli/keys/keys-text.ts'
import {Progress} from '../src/cli/output/progress.ts'
import {shellQuote} from '../src/tools/text/shell-quote.ts'
import {BUCKET_COUNT, DATABASES_MAX} from '../src/constants.ts'
import {EXIT, KvError} from '../src/errors.ts'
import {linkTo, type ConnectFlags} from '../src/cli/connection/connect.ts'

/** If a node does not answer within this time, another is asked for the state of the cluster. */
const ASK_TIMEOUT_MS = 3_000

export default class Keys extends BaseCommand {
  static override summary = 'Show what fills the memory, and the largest and hottest keys.'
  static override description = prose`
    Sums up all keys by database, prefix and type, with the share of their memory that has no TTL. The masters read their
    keys in the background, in steps so short that clients hardly notice. They also count requests for a moment, to find
    the hottest keys; that works with every eviction policy.

    A prefix is the start of a name, up to a separator. Numbers and other ids in it become *, so user:42:cart:7 has the
    prefix user:* at depth 1, and user:*:cart:* at depth 3.

    With a file it needs no cluster, and shows the memory that the keys would take in kv. Exits 7 if some buckets are not
    served, and so not counted.
  `
  static override examples = [
    '<%= config.bin %> keys',
    {description: 'A closer look at one prefix:', command: '<%= config.bin %> keys --db 0 --prefix cache: --depth 2'},
    {description: 'Of a file:', command: '<%= config.bin %> keys kv.backup'},
  ]
  static override args = {
    file: Args.string({
      ignoreStdin: true,
      description: 'A backup, RDB file, savefile or data log to read instead of a cluster.',
    }),
  }
  static override flags = {
    ...clusterFlags,
    db: wholeNumber({min: 0, max: DATABASES_MAX - 1, helpValue: 'number', description: 'Only keys of this database.'}),
    prefix: Flags.string({
      helpValue: 'text',
      description: 'Only keys that begin with this; --depth counts from its end.',
    }),
    depth: wholeNumber({default: 1, min: 1, max: DEPTH_MAX, description: 'How many parts of a name make its prefix.'}),
    separator: Flags.string({
      default: ':',
      helpValue: 'characters',
      description: 'Each of these ends a part of a name.',
    }),
    top: wholeNumber({default: 10, min: 1, max: TOP_MAX, description: 'How many prefixes and keys to list.'}),
    sample: Flags.string({
      default: '2s',
      helpValue: 'time',
      description: 'How long to count requests for the hottest keys; 0 skips them.',
    }),
  }

  async run(): Promise<unknown> {
    const {args, flags} = await this.parse(Keys)
    const sampleMs = amountOf('milliseconds', 'sample', flags.sample)
    if (sampleMs > SAMPLE_MS_MAX) throw new KvError('E_USAGE', `--sample may be at most ${SAMPLE_MS_MAX / 1_000}s.`)
    if (/[^ -~]/.test(flags.separator)) throw new KvError('E_USAGE', '--separator takes only ASCII characters.')
    if (args.file?.includes('*')) {
      const hint = `For one prefix: --prefix ${shellQuote(args.file.split('*')[0]!)}. To list names: kv exec KEYS PATTERN.`
      throw new KvError('E_USAGE', 'kv keys takes a file, not a pattern.', hint)
    }
    // The tables write a prefix with a star, and people paste it.
    const prefix = Buffer.from((flags.prefix ?? '').replace(/\*$/, '')).toString('latin1')
    const query = {prefix, db: flags.db ?? null, separators: flags.separator, depth: flags.depth, top: flags.top}
    const progress = new Progress()
    const skipped: string[] = []
    const result = await untilInterrupted((signal) =>
      args.file === undefined
        ? ofCluster(flags, query, sampleMs, progress, signal)
        : ofFile(args.file, query, progress, signal, skipped),
    ).finally(() => progress.done())
    this.print(keysText(result, this.style, this.columns))
    for (const line of skipped) this.note(`${this.errorStyle.yellow('kv:')} Not counted: ${line}.`)
    if (result.missingBuckets) {
      const missing = counted(countOf(result.missingBuckets), 'bucket')
      this.note(
        `${this.errorStyle.yellow('kv:')} No node served ${missing}, so their keys are missing. See \`kv cluster check\`.`,
      )
      this.setExit(EXIT.partial)
    }
    return keysJson(result)
  }
}

async function ofCluster(
  flags: ConnectFlags,
  query: KeyQuery,
  sampleMs: number,
  progress: Progress,
  signal: AbortSignal,
): Promise<KeysResult> {
  const merger = new KeyMerger(query.top)
  const onProgress = (left: number): void =>
    progress.update(
      () =>
        `${formatCount(BUCKET_COUNT - left)} of ${counted(BUCKET_COUNT, 'bucket')}, ${counted(merger.keyCount, 'key')}`,
    )
  const link = linkTo(flags, ASK_TIMEOUT_MS)
  const more = await readClusterKeys({link, query, merger, sampleMs, signal, onProgress}).finally(() => link.close())
  return {...merger.totals, ...more}
}

async function ofFile(
  path: string,
  query: KeyQuery,
  progress: Progress,
  signal: AbortSignal,
  skipped: string[],
): Promise<KeysResult> {
  const {readFileKeys} = await import('../src/cli/keys/file-keys.ts')
  const merger = new KeyMerger(query.top)
  const onProgress = (): void => progress.update(() => `Reading ${path}: ${counted(merger.keyCount, 'key')}`)
  await readFileKeys({path, query, merger, signal, onProgress, onSkipped: (line) => skipped.push(line)})
  return merger.totals
}
