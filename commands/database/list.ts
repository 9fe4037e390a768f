import {Flags} from '@oclif/core'
import {listDatabases} from '../../src/cli/cluster/databases.ts'
import {clusterFlags, problemsFor} from '../../src/cli/connection/cluster-flags.ts'
import {withCluster} from '../../src/cli/connection/connect.ts'
import {describeDatabases, kindsTable, memoryOfDatabases, noDatabases} from '../../src/cli/database/database-list.ts'
import {BaseCommand} from '../../src/cli/framework/base-command.ts'
import {prose} from '../../src/cli/framework/help-text.ts'
import {Progress} from '../../src/cli/output/progress.ts'
import {untilInterrupted} from '../../src/tools/cluster/wait.ts'

export default class DatabaseList extends BaseCommand {
  static override summary = 'List the databases with their kind, keys, memory and nodes.'
  static override description = prose`
    The memory is that of one copy. To find it, the masters read all keys in the background, as for \`kv keys\`.
  `
  static override examples = ['<%= config.bin %> database list', '<%= config.bin %> database list --no-memory --json']
  static override flags = {
    ...clusterFlags,
    'no-memory': Flags.boolean({description: 'Leave out the memory, which takes long in a large cluster.'}),
  }

  async run(): Promise<unknown> {
    const {flags} = await this.parse(DatabaseList)
    const progress = new Progress()
    return withCluster(flags, async (link) => {
      const state = await link.state()
      const rows = await listDatabases(state, link)
      if (!rows) throw noDatabases()
      const measure = (signal: AbortSignal): Promise<Map<number, number>> => memoryOfDatabases(link, progress, signal)
      const outage = problemsFor(state, flags, link.address).find(({severity}) => severity === 'outage')
      if (outage) this.note(outage.text)
      const memory =
        flags['no-memory'] || !state.hasLease ? null : await untilInterrupted(measure).finally(() => progress.done())
      const databases = describeDatabases(state, rows, memory)
      this.print(kindsTable(databases, this.style, this.columns))
      return {databases}
    })
  }
}
