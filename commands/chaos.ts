import {Flags} from '@oclif/core'
import {accessFlags, wholeNumber} from '../src/cli/framework/flags.ts'
import {BaseCommand} from '../src/cli/framework/base-command.ts'
import {outliveReader} from '../src/cli/output/closed-pipe.ts'
import {prose} from '../src/cli/framework/help-text.ts'
import type {EXIT} from '../src/errors.ts'

const DRIVERS = ['kv', 'sim', 'redis'] as const

export default class Chaos extends BaseCommand {
  static override summary = 'Test the consistency of a cluster under faults.'
  static override description = prose`
    Starts a cluster of real processes on this machine and runs many clients against it. Meanwhile it stops, kills,
    pauses, partitions, moves and replaces nodes, at random and several at a time, within the limits that a cluster
    promises to survive. It checks every reply during the run: no acknowledged write may be lost, and no read may be
    stale. An error, a long wait or a missed message is a violation too, unless the tester's own faults explain it. At
    the end it heals all faults, reads everything back and compares it, replays the data log, and restarts from the
    savefile.

    The tester first measures this machine, and chooses a number of nodes, clients, keys and operations that fits it.
    A flag overrides that choice.

    Each kind of fault takes about 10 s. A run that is too short for all of them uses the most effective ones, and
    lists the skipped ones when it starts.

    The verdict is pass (exit code 0), violation (8) or inconclusive (3; "void" in JSON), which means that too little
    happened to prove anything. A fault is repeated if the machine was overloaded during it. Ctrl-C heals the faults,
    stops everything and still writes the report. The evidence of a violation is kept in the report folder.

    You can pause a long run with --pause-after, or with Ctrl-C if the run is planned for more than 10 minutes.
    --resume continues it with the same nodes and data, and gives one verdict for the whole run.

    --driver sim tests simulated clusters, where a seed reproduces a run exactly. --driver redis tests a cluster of
    redis-server or valkey-server processes. --attach tests a running cluster. You then supply a command that stops and
    starts its nodes; kv calls it with the fault, begin or end, and host:port.
  `
  static override examples = [
    '<%= config.bin %> chaos --hours 6 --log-node',
    {
      description: 'Continue a paused run for two hours:',
      command: '<%= config.bin %> chaos --resume kv-chaos --pause-after 2h',
    },
    '<%= config.bin %> chaos --minutes 3 --faults kill,pause,partition --every 5s --seed 42',
    {description: 'Queues alone:', command: '<%= config.bin %> chaos --minutes 1 --work queue'},
    {description: 'With non-cluster clients:', command: '<%= config.bin %> chaos --standalone --minutes 20'},
    {description: 'Through kv proxy:', command: '<%= config.bin %> chaos --proxy --minutes 20'},
    {description: 'Simulated clusters:', command: '<%= config.bin %> chaos --driver sim --seeds 500'},
    {description: 'Test Redis instead:', command: '<%= config.bin %> chaos --driver redis --minutes 10 --nodes 6'},
    {
      description: 'Test a running cluster:',
      command: '<%= config.bin %> chaos --attach 10.0.0.1:7379 --on-fault ./fault.sh --minutes 30',
    },
  ]
  static override flags = {
    hours: Flags.string({
      helpValue: 'number',
      description: 'Duration in hours, added to --minutes and --seconds. Default: 1 minute in total.',
    }),
    minutes: Flags.string({helpValue: 'number', description: 'How long.'}),
    seconds: Flags.string({helpValue: 'number', description: 'How long.'}),
    nodes: wholeNumber({
      min: 1,
      max: 20,
      description: 'Initial number of data nodes. Default: 3 to 5, by the machine.',
    }),
    replicas: wholeNumber({default: 1, min: 0, max: 4, description: 'Replicas per bucket.'}),
    'log-node': Flags.boolean({
      default: false,
      description: 'Add a data-log node, its faults, and a replay at the end.',
    }),
    standalone: Flags.boolean({
      default: false,
      description: 'Use non-cluster clients, on three databases through the standalone ports of random nodes.',
    }),
    spread: Flags.boolean({
      default: false,
      description: 'As --standalone, but the first database is spread over all nodes. You can add --proxy.',
    }),
    proxy: Flags.boolean({
      default: false,
      description: 'As --standalone, but through two kv proxy processes, which must hide the death of any node.',
    }),
    fsync: Flags.option({
      options: ['always', 'everysec', 'no'] as const,
      description: 'The fsync mode. Default: everysec, or all modes with --driver sim.',
    })(),
    keys: Flags.string({
      helpValue: 'number',
      description: 'Total number of keys, of all kinds. Default: up to 2k, by the machine.',
    }),
    work: Flags.string({
      helpValue: 'kinds',
      description: 'Comma-separated workloads: queue, stream, message, json, search, score, register ... Default: all.',
    }),
    clients: wholeNumber({
      char: 'c',
      min: 1,
      max: 1_000,
      description: 'Clients, each with one operation at a time. Default: up to 100, by the machine.',
    }),
    rate: Flags.string({
      helpValue: 'number',
      description:
        'Total operations per second. Default: up to 2k, by the machine, and less while nodes start or copy.',
    }),
    'value-size': Flags.string({default: '64', helpValue: 'size', description: 'Value size in bytes.'}),
    long: Flags.boolean({description: 'Add long scripts, long transactions and 5 MB values to the work.'}),
    faults: Flags.string({
      default: 'all',
      helpValue: 'kinds',
      description: 'Comma-separated kinds of fault, all (as many as fit the duration), or none.',
    }),
    every: Flags.string({default: '10s', helpValue: 'time', description: 'Time between two faults, on average.'}),
    seed: wholeNumber({
      min: 0,
      max: 2 ** 31 - 1,
      description: 'The random seed; with --driver sim, the seed of the first cluster.',
    }),
    report: Flags.string({
      default: 'kv-chaos',
      helpValue: 'dir',
      description: 'Folder for the report; created if missing.',
    }),
    'pause-after': Flags.string({
      helpValue: 'time',
      description: 'Pause the run after this time. --resume continues it.',
    }),
    resume: Flags.string({helpValue: 'dir', description: 'Continue the paused run in this report folder.'}),
    driver: Flags.option({options: DRIVERS, default: 'kv' as const, description: 'The system to test.'})(),
    server: Flags.string({helpValue: 'path', description: 'With --driver redis: the server program.'}),
    attach: Flags.string({helpValue: 'host:port', description: 'Test the running cluster that this node belongs to.'}),
    'on-fault': Flags.string({
      helpValue: 'command',
      description: 'With --attach: the command that stops and starts nodes.',
    }),
    ...accessFlags,
    seeds: wholeNumber({
      min: 1,
      description: 'With --driver sim: the number of clusters. Default: as many as fit the duration.',
    }),
    'seed-seconds': wholeNumber({default: 10, min: 1, description: 'With --driver sim: virtual seconds per cluster.'}),
    plant: Flags.string({
      multiple: true,
      delimiter: ',',
      helpValue: 'bug',
      description: 'Bugs to plant in the nodes, to check that the test finds them.',
    }),
    'keep-going': Flags.boolean({
      default: false,
      description: 'Continue after a wrong answer or a crash, and count all violations. For systems that lose data.',
    }),
    yes: Flags.boolean({
      default: false,
      char: 'y',
      description: 'Kill processes left over from an earlier run, and delete a paused one.',
    }),
  }

  async run(): Promise<unknown> {
    const {flags, raw} = await this.parse(Chaos)
    outliveReader()
    // The tester brings the client, the checker and the simulator, which no other command should load.
    const {measureCores, planChaos, planResumed, runChaos} = await import('../src/verify/chaos/main.ts')
    const {plant: plants = [], resume, ...rest} = flags
    const all = {...rest, plants}
    const typed = raw.flatMap((token) => (token.type === 'flag' ? token.flag.replace(/^plant$/, 'plants') : []))
    const given = Object.fromEntries(Object.entries(all).filter(([name]) => typed.includes(name)))
    const startsNodes = all.driver !== 'sim' && all.attach === undefined
    const around = {kvVersion: this.config.version, cores: startsNodes ? await measureCores() : undefined}
    const plan = resume === undefined ? planChaos(all, around) : planResumed(resume, given, around)
    const {lines, json, exitCode} = await runChaos(plan, this.errorStyle)
    for (const line of lines) this.print(line)
    this.setExit(exitCode as (typeof EXIT)[keyof typeof EXIT])
    return json
  }
}
