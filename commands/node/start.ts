import {dirname} from 'node:path'
import {checkStart, configText, reportConfig} from '../../src/cli/config/check-config.ts'
import {takeDefaultFolder} from '../../src/cli/config/default-folder.ts'
import {StartSources, unrelated} from '../../src/cli/config/start-sources.ts'
import {prose} from '../../src/cli/framework/help-text.ts'
import {nodeBanner} from '../../src/cli/node/banner.ts'
import {grouped} from '../../src/cli/node/flag-groups.ts'
import {NodeCommand} from '../../src/cli/node/node-command.ts'
import {nodeOptions, startFlags} from '../../src/cli/node/start-flags.ts'
import {refuseRedisSaveFile} from '../../src/cli/transfer/redis-flags.ts'
import {makeFolder} from '../../src/disk/durable-file.ts'
import {KvError} from '../../src/errors.ts'
import {starterOfCores} from '../../src/supervisor/cores/start.ts'
import type {NodeLog} from '../../src/node/log.ts'

export default class NodeStart extends NodeCommand {
  static override summary = 'Start a node and keep it in the foreground.'
  static override description = prose`
    Use this for a cluster on several machines. On one machine, kv start is simpler.

    Redis clients can connect as soon as it has started. Ctrl-C or SIGTERM stops it gracefully: it hands its buckets to other
    nodes, sends the replies that it owes, writes its savefile if it has one, and exits 0. A second signal skips the handover.
    With --on-stop restart it hands over only its masters, and keeps its copies for its return.

    Each flag is also an environment variable (--max-memory is KV_MAX_MEMORY) and a directive of the --config file. Flags win
    over variables, and variables win over the file.

    On a terminal it logs sentences. Elsewhere, and with --json, it logs JSON lines to stderr. With --json it also prints
    the events started, stopping and stopped to stdout, one on each line.
  `
  static override usage = 'node start [FLAGS]'
  static override examples = [
    '<%= config.bin %> node start',
    {description: 'With the file of a Redis server:', command: '<%= config.bin %> node start --config redis.conf'},
    {
      description: 'The same line on three machines, which form one cluster:',
      command: '<%= config.bin %> node start --config kv.conf --bootstrap-expect 3 --join kv1,kv2,kv3',
    },
    {description: 'With its data in another folder:', command: '<%= config.bin %> node start --data-dir ./data'},
    {description: 'On four cores:', command: '<%= config.bin %> node start --cores 4 --data-dir ./data'},
    {
      description: 'Restore a backup, as the first node of a new cluster:',
      command: '<%= config.bin %> node start --data-dir ./new --load kv.backup',
    },
    {
      description: 'The same from the data dirs of three nodes:',
      command: '<%= config.bin %> node start --data-dir ./new --load ./n1 ./n2 ./n3',
    },
    {
      description: 'Restore only the buckets that a running cluster has lost:',
      command: '<%= config.bin %> node start --port 0 --join 127.0.0.1:7379 --load ./log --accept-loss',
    },
    {
      description: 'As a cache of at most 2 GB:',
      command: '<%= config.bin %> node start --max-memory 2gb --max-memory-policy allkeys-lru',
    },
  ]
  static override flags = grouped(startFlags)

  async run(): Promise<unknown> {
    const typed = await this.parse({flags: unrelated(NodeStart.flags), enableJsonFlag: true})
    const names = new Set(typed.raw.flatMap((token) => (token.type === 'flag' ? [token.flag] : [])))
    const sources = await StartSources.read(NodeStart.flags, names, typed.flags.config, process.env)
    try {
      return await this.#start(sources)
    } catch (error) {
      throw sources.explain(error, this.id)
    }
  }

  async #start(sources: StartSources): Promise<unknown> {
    const {flags} = await this.parse(NodeStart, [...sources.argv, ...this.argv])
    refuseRedisSaveFile(flags['save-file'])
    const ofFlags = nodeOptions(flags)
    await using folder = await takeDefaultFolder(ofFlags, flags, sources)
    const options = await sources.complete({...ofFlags, ...(folder && {dataDir: folder.path})}, flags)
    const starter = await starterOfCores(flags.cores, options.dataDir, flags['log-level'], this.jsonEnabled())
    if (flags['check-config']) {
      await checkStart(options, flags.cores ?? 1)
      const report = reportConfig(sources, {...flags, 'data-dir': options.dataDir})
      this.print(configText(report, this.style))
      return report
    }
    if (options.saveFile !== undefined && !starter) await makeFolderOf(options.saveFile)
    const logFirst = (log: NodeLog): void => sources.logNotes(log)
    await this.keepRunning(options, flags, (node) => nodeBanner(node, options, this.style), {starter, logFirst})
    return undefined
  }
}

/** Otherwise the node would find out only when it stops that it cannot save. Errors: E_USAGE. */
async function makeFolderOf(saveFile: string): Promise<void> {
  try {
    await makeFolder(dirname(saveFile))
  } catch (error) {
    const {code} = error as NodeJS.ErrnoException
    const text = `The folder of --save-file ${saveFile} is missing and cannot be made (${code}).`
    throw new KvError('E_USAGE', text, 'Make it, or name a file in another one.')
  }
}
