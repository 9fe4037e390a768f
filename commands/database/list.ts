import {Flags} from '@oclif/core'
import {listDatabases} from '../../src/cli/cluster/databases.ts'
import {clusterFlags, problemsFor} from '../../src/cli/connection/cluster-flags.ts'
import {withCluster} from '../../src/cli/connection/connect.ts'
import {describeDatabases, kindsTable, noDatabases} from '../../src/cli/database/database-list.ts'
import {BaseCommand} from '../../src/cli/framework/base-command.ts'
import {prose} from '../../src/cli/framework/help-text.ts'
import {readDatabaseUse} from '../../src/cli/database/database-use.ts'

export default class DatabaseList extends BaseCommand {
  static override summary = 'List the databases with their kind, keys, memory, limits and nodes.'
  static override description = prose`
    The memory is that of one copy, with its search indexes. Requests and evictions count since each node started.
  `
  static override examples = ['<%= config.bin %> database list', '<%= config.bin %> database list --json']
  static override flags = {
    ...clusterFlags,
    'no-memory': Flags.boolean({description: 'Leave out the memory.'}),
  }

  async run(): Promise<unknown> {
    const {flags} = await this.parse(DatabaseList)
    return withCluster(flags, async (link) => {
      const state = await link.state()
      const rows = await listDatabases(state, link)
      if (!rows) throw noDatabases()
      const outage = problemsFor(state, flags, link.address).find(({severity}) => severity === 'outage')
      if (outage) this.note(outage.text)
      const uses = await readDatabaseUse(state, link)
      const databases = describeDatabases(state, rows, uses, !flags['no-memory'] && state.hasLease)
      this.print(kindsTable(databases, this.style, this.columns))
      return {databases}
    })
  }
}
