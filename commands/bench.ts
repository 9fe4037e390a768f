import {Flags} from '@oclif/core'
import {BaseCommand} from '../src/cli/framework/base-command.ts'
import {runBench, type BenchPlan} from '../src/cli/bench/bench.ts'
import {loadsFor, parseMix, type BenchScript} from '../src/cli/bench/mix.ts'
import {benchReport, benchTable, benchTrouble, progressLine} from '../src/cli/bench/report.ts'
import {temporaryPrefix} from '../src/cli/bench/own-keys.ts'
import {benchTarget} from '../src/cli/bench/target.ts'
import {amountOf, connectFlags, databaseFlags, wholeNumber} from '../src/cli/framework/flags.ts'
import {untilInterrupted} from '../src/tools/cluster/wait.ts'
import {Progress} from '../src/cli/output/progress.ts'
import {prose} from '../src/cli/framework/help-text.ts'
import {BENCH_BATCH_BYTES_MAX, VALUE_BYTES_MAX} from '../src/constants.ts'
import {EXIT, KvError} from '../src/errors.ts'
import {sha1} from '../src/base/native/sha1.ts'
import {readScript} from '../src/cli/exec/script-file.ts'

export default class Bench extends BaseCommand {
  static override summary = 'Generate load and measure latency.'
  static override description = prose`
    Works against kv and any Redis or Valkey, standalone or cluster. It first writes the keys that the mix reads, so
    that reads hit. Its keys have a prefix of their own, and it deletes them afterwards. With --prefix it uses the keys
    of that prefix instead, overwrites them and keeps them. It refuses a run that would reach the server's memory limit.

    Without --rate, each client sends its pipeline, waits for all replies, and sends the next. This finds the highest
    throughput. With --rate, requests are scheduled at fixed times regardless of the server, and latency counts from
    the scheduled time, so a stall shows in every request that it delayed.

    It follows bucket moves and membership changes, so it can run while you change the cluster.

    With --script, each request runs a Lua script by its SHA-1, on one key. ARGV is the value, or the arguments from
    --arg.
  `
  static override examples = [
    '<%= config.bin %> bench',
    '<%= config.bin %> bench --mix set --pipeline 16 --requests 1m',
    {
      description: 'Latencies at half load:',
      command: '<%= config.bin %> bench --mix get:9,set:1 --rate 40k --seconds 60',
    },
    {description: 'For a script:', command: '<%= config.bin %> bench --requests 100k --json'},
  ]
  static override flags = {
    ...connectFlags,
    ...databaseFlags,
    mix: Flags.string({
      default: 'get:9,set:1',
      description:
        'Weighted operations (get, set, hget, hset, incr, lpush, rpop, zincrby, zrange, script), or queue, or leaderboard.',
    }),
    script: Flags.string({helpValue: 'file', description: 'Run this Lua script: alone, or as "script" of --mix.'}),
    arg: Flags.string({
      multiple: true,
      dependsOn: ['script'],
      helpValue: 'text',
      description: 'An argument of the script.',
    }),
    clients: wholeNumber({char: 'c', default: 50, min: 1, max: 10_000, description: 'Connections.'}),
    pipeline: wholeNumber({
      char: 'P',
      default: 1,
      min: 1,
      max: 10_000,
      description: 'Requests in flight per connection.',
    }),
    'value-size': Flags.string({default: '64', helpValue: 'size', description: 'Value size in bytes.'}),
    keys: Flags.string({
      default: '100k',
      helpValue: 'number',
      description: 'Number of distinct strings, fields or counters.',
    }),
    requests: Flags.string({helpValue: 'number', description: 'Stop after this many requests.'}),
    seconds: Flags.string({
      helpValue: 'time',
      description: 'Stop after this time. Default: 10 s, unless --requests is given.',
    }),
    rate: Flags.string({helpValue: 'number', description: 'Requests per second. Default: as fast as possible.'}),
    prefix: Flags.string({description: 'Use and keep the keys with this prefix. Default: temporary keys.'}),
    fill: Flags.boolean({description: 'Run even if the server then evicts keys or refuses writes.'}),
    load: Flags.boolean({default: true, allowNo: true, description: 'First write the keys that the mix reads.'}),
  }

  async run(): Promise<unknown> {
    const {flags, metadata} = await this.parse(Bench)
    const source = flags.script === undefined ? undefined : await readScript(flags.script)
    const mix = source && metadata.flags['mix']?.setFromDefault ? 'script' : flags.mix
    const load = benchPlan({...flags, mix}, source && {source, sha: sha1(source), args: flags.arg})
    if (!load.isLoading && load.isTemporary && loadsFor(load.mix).length > 0)
      this.note('With --no-load the reads start without keys. To read those of an earlier run, give both a --prefix.')
    const {seeds: nodes, access, db} = await benchTarget(flags)
    const plan = {...load, nodes, access, db}
    using progress = new Progress()
    const onProgress = (state: Parameters<typeof progressLine>[0]): void => progress.update(() => progressLine(state))
    const onKeysLeft = (prefix: string, {message}: Error): void => {
      progress.done()
      this.note(`${this.errorStyle.yellow('kv:')} The keys ${prefix}* could not be deleted: ${message}`)
    }
    return await untilInterrupted(async (signal) => {
      const outcome = await runBench(plan, {signal, onProgress, onKeysLeft})
      progress.done()
      const report = benchReport(plan, outcome)
      this.print(benchTable(report, this.style))
      const trouble = benchTrouble(report, outcome.stats.firstError)
      if (trouble !== undefined) this.note(`${this.errorStyle.red('kv:')} ${trouble}`)
      if (trouble !== undefined || outcome.isHung)
        this.setExit(report.requests > report.errors ? EXIT.partial : EXIT.failed)
      if (signal.aborted) this.setExit(EXIT.interrupted)
      return report
    })
  }
}

interface BenchFlags {
  readonly mix: string
  readonly clients: number
  readonly pipeline: number
  readonly 'value-size': string
  readonly keys: string
  readonly requests: string | undefined
  readonly seconds: string | undefined
  readonly rate: string | undefined
  readonly prefix: string | undefined
  readonly fill: boolean
  readonly load: boolean
}

function benchPlan(flags: BenchFlags, script: BenchScript | undefined): Omit<BenchPlan, 'nodes' | 'access'> {
  const mix = parseMix(flags.mix)
  if (mix.some(({name}) => name === 'script') !== (script !== undefined)) {
    throw new KvError(
      'E_USAGE',
      '--script needs "script" in --mix, and "script" in --mix needs --script.',
      'For example: --script limit.lua --mix get:9,script:1',
    )
  }
  const valueBytes = amountOf('bytes', 'value-size', flags['value-size'])
  const size = positive('keys', amountOf('count', 'keys', flags.keys))
  if (valueBytes > VALUE_BYTES_MAX || valueBytes * flags.pipeline > BENCH_BATCH_BYTES_MAX) {
    throw new KvError('E_USAGE', 'Values this large do not fit the pipeline: a batch would be over 256 MB.')
  }
  if (size > 2 ** 32) throw new KvError('E_USAGE', '--keys can be at most 4,294,967,296.')
  const seconds = flags.seconds ?? (flags.requests === undefined ? '10s' : undefined)
  return {
    mix,
    clients: flags.clients,
    pipeline: flags.pipeline,
    valueBytes,
    space: {prefix: flags.prefix ?? temporaryPrefix(), size, ...(script && {script})},
    requests:
      flags.requests === undefined ? Infinity : positive('requests', amountOf('count', 'requests', flags.requests)),
    durationMs: seconds === undefined ? Infinity : positive('seconds', amountOf('milliseconds', 'seconds', seconds)),
    ratePerSecond: flags.rate === undefined ? undefined : positive('rate', amountOf('count', 'rate', flags.rate)),
    isLoading: flags.load,
    isTemporary: flags.prefix === undefined,
    checksRoom: !flags.fill,
  }
}

function positive(flag: string, value: number): number {
  if (value > 0) return value
  throw new KvError('E_USAGE', `--${flag} must be more than 0.`)
}
