import {Flags} from '@oclif/core'
import {clusterFlags} from '../../src/cli/connection/cluster-flags.ts'
import {withCluster} from '../../src/cli/connection/connect.ts'
import {databaseArg, requireDatabase} from '../../src/cli/database/database-arg.ts'
import {BaseCommand} from '../../src/cli/framework/base-command.ts'
import {prose} from '../../src/cli/framework/help-text.ts'
import {confirm} from '../../src/cli/input/confirm.ts'
import {Progress, progressBar} from '../../src/cli/output/progress.ts'
import {untilInterrupted} from '../../src/tools/cluster/wait.ts'
import {abortSpread, spread, type SpreadOptions} from '../../src/tools/database/spread.ts'
import {counted} from '../../src/tools/text/units.ts'

const STEPS = {
  read: 'Reading',
  check: 'Checking',
  copy: 'Copying',
  move: 'Moving',
  undo: 'Deleting the copies',
} as const

export default class DatabaseSpread extends BaseCommand {
  static override summary = 'Spread one database over all nodes and cores.'
  static override description = prose`
    An ordinary database lives on one node. The spread database shows the keys of the cluster port, so it grows with the cluster.
    A cluster can have one. Requests whose keys are in several buckets get slower: \`kv database check\` lists them.

    An empty database is spread at once. Otherwise its keys are copied, and until that has finished it takes no writes:
    they wait for the first four seconds, and then get TRYAGAIN. Reads go on. The command first estimates that time.
    If the command stops, run it again.
  `
  static override examples = [
    '<%= config.bin %> database spread 0',
    {
      description: 'Without memory for a second copy of the keys:',
      command: '<%= config.bin %> database spread 0 --offline --yes',
    },
  ]
  static override args = databaseArg
  static override flags = {
    ...clusterFlags,
    offline: Flags.boolean({
      description:
        'Move the keys instead of copying them. Clients cannot read them meanwhile, and there is no --abort.',
    }),
    abort: Flags.boolean({exclusive: ['offline'], description: 'Give up an unfinished run, and take writes again.'}),
    yes: Flags.boolean({char: 'y', description: 'Do not ask before blocking writes to a database that has keys.'}),
  }

  async run(): Promise<unknown> {
    const {args, flags} = await this.parse(DatabaseSpread)
    const database = requireDatabase(args.database)
    const progress = new Progress()
    const options: Omit<SpreadOptions, 'link' | 'signal'> = {
      database,
      isOffline: flags.offline,
      confirm: (keys, waitMs) => {
        const closed = flags.offline ? 'no requests' : 'no writes'
        progress.done()
        const text = `Database ${database} has ${counted(keys, 'key')}, and takes ${closed} while they are spread: about ${Math.ceil(waitMs / 1000)} s.`
        if (flags.yes) this.note(text)
        return confirm({text, isGiven: flags.yes})
      },
      onProgress: (step, done, total) =>
        progress.update(
          () =>
            `${STEPS[step]}: ${total > 0 ? `${progressBar(Math.min(done, total), total)} ` : ''}${counted(done, 'key')}`,
        ),
    }
    const result = await withCluster(flags, (link) =>
      untilInterrupted(async (signal) => (flags.abort ? abortSpread : spread)({...options, link, signal})),
    ).finally(() => progress.done())
    if (!result) this.print(`Database ${database} is an ordinary database again.`)
    else if (result.wasSpread) this.print(`Database ${database} is spread already.`)
    else
      this.print(
        `Database ${database} is spread over all nodes${result.keys > 0 ? `, with ${counted(result.keys, 'key')}. Writers waited ${(result.closedMs / 1000).toFixed(1)} s` : ''}.`,
      )
    return {database, kind: result ? 'spread' : 'ordinary', keys: result?.keys ?? 0, closedMs: result?.closedMs ?? 0}
  }
}
