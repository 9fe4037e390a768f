import {Flags} from '@oclif/core'
import {clusterFlags} from '../../src/cli/connection/cluster-flags.ts'
import {withCluster} from '../../src/cli/connection/connect.ts'
import {databaseArg, requireDatabase} from '../../src/cli/database/database-arg.ts'
import {setDatabase} from '../../src/cli/database/database-set.ts'
import {limitText} from '../../src/cli/database/database-use.ts'
import {BaseCommand} from '../../src/cli/framework/base-command.ts'
import {amountOf} from '../../src/cli/framework/flags.ts'
import {prose} from '../../src/cli/framework/help-text.ts'
import {KvError} from '../../src/errors.ts'
import {POLICY_NAMES} from '../../src/settings/database-limits.ts'

export default class DatabaseSet extends BaseCommand {
  static override summary = 'Give a database its own memory limit or eviction policy.'
  static override description = prose`
    The limit counts one copy of the database, with its search indexes. At its limit the database evicts its own keys,
    or refuses its own writes. Other databases go on. When a node is full, it evicts only from the databases whose
    policy allows that.

    The settings stay with the keys in a backup and in SWAPDB.
  `
  static override examples = [
    '<%= config.bin %> database set 0 --max-memory 2gb --policy allkeys-lru',
    {
      description: 'Never evict the jobs in database 1:',
      command: '<%= config.bin %> database set 1 --policy noeviction',
    },
    {description: 'Remove both:', command: '<%= config.bin %> database set 0 --max-memory 0 --policy default'},
  ]
  static override args = databaseArg
  static override flags = {
    ...clusterFlags,
    'max-memory': Flags.string({helpValue: 'SIZE', description: 'The limit, such as 2gb. 0 means no limit.'}),
    policy: Flags.option({
      options: [...POLICY_NAMES, 'default'] as const,
      description: "Which keys are evicted. default is the cluster's maxmemory-policy.",
    })(),
  }

  async run(): Promise<unknown> {
    const {args, flags} = await this.parse(DatabaseSet)
    const db = requireDatabase(args.database)
    const {'max-memory': size, policy} = flags
    if (size === undefined && policy === undefined)
      throw new KvError(
        'E_USAGE',
        'There is nothing to set.',
        'Add --max-memory or --policy. `kv database list` shows both.',
      )
    const change = {
      ...(size !== undefined && {maxBytes: amountOf('bytes', 'max-memory', size)}),
      ...(policy !== undefined && {policy: policy === 'default' ? null : policy}),
    }
    const {notes, ...settings} = await withCluster(flags, (link) => setDatabase(link, db, change))
    this.print(`db${db}: limit ${limitText(settings.maxBytes)}, policy ${settings.policy ?? "the cluster's"}`)
    for (const note of notes) this.note(note)
    return settings
  }
}
