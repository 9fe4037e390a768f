import {Args} from '@oclif/core'
import {changeSettings, rowsOf, settingName} from '../../src/cli/config/cluster-settings.ts'
import {settingsView} from '../../src/cli/config/settings-table.ts'
import {clusterFlags} from '../../src/cli/connection/cluster-flags.ts'
import {withCluster} from '../../src/cli/connection/connect.ts'
import {BaseCommand} from '../../src/cli/framework/base-command.ts'
import {prose} from '../../src/cli/framework/help-text.ts'

export default class ConfigUnset extends BaseCommand {
  static override summary = 'Remove settings that the cluster stores.'
  static override description = prose`
    Undoes kv config set, and CONFIG SET on the standalone port. Each node returns at once to the value that it was started
    with: from its flags, variables or configuration file, or the default.
  `
  static override examples = ['<%= config.bin %> config unset maxmemory']
  static override strict = false
  static override args = {
    name: Args.string({required: true, ignoreStdin: true, description: 'One or more settings.'}),
  }
  static override flags = clusterFlags

  async run(): Promise<unknown> {
    const {argv, flags} = await this.parse(ConfigUnset)
    const names = (argv as string[]).map(settingName)
    const nodes = await withCluster(flags, (link) => changeSettings(link, 'UNSET', names))
    const rows = rowsOf(nodes, ({name}) => names.includes(name))
    const {text, notes, document} = settingsView(rows, nodes, this.style)
    this.print(text)
    for (const note of notes) this.note(note)
    return document
  }
}
