import {Args} from '@oclif/core'
import {askSettings, matches, noSuchSetting, rowsOf, silentNotes} from '../../src/cli/config/cluster-settings.ts'
import {settingsView} from '../../src/cli/config/settings-table.ts'
import {clusterFlags} from '../../src/cli/connection/cluster-flags.ts'
import {withCluster} from '../../src/cli/connection/connect.ts'
import {BaseCommand} from '../../src/cli/framework/base-command.ts'
import {prose} from '../../src/cli/framework/help-text.ts'
import {EXIT, KvError} from '../../src/errors.ts'

export default class ConfigGet extends BaseCommand {
  static override summary = 'Show the settings of all nodes, and where each value comes from.'
  static override description = prose`
    Asks every node that holds data. Nodes that agree share a row. Without a pattern it shows the settings that do not have
    their default. It says when a value that the cluster stores overrides a node's flag, variable or file. Passwords are hidden.

    It exits 7 if some nodes did not answer.
  `
  static override examples = [
    '<%= config.bin %> config get',
    {description: 'The memory limit and its policy:', command: "<%= config.bin %> config get 'maxmemory*'"},
  ]
  static override strict = false
  static override args = {
    pattern: Args.string({ignoreStdin: true, description: 'One or more names or patterns, as for CONFIG GET.'}),
  }
  static override flags = clusterFlags

  async run(): Promise<unknown> {
    const {argv, flags} = await this.parse(ConfigGet)
    const patterns = argv as string[]
    const nodes = await withCluster(flags, async (link) => askSettings(await link.state(), link))
    if (nodes.every(({problem}) => problem !== undefined))
      throw new KvError('E_REPLY', `No node gave its settings. ${silentNotes(nodes).join(' ')}`)
    const rows = rowsOf(nodes, ({name, source}) =>
      patterns.length === 0 ? source !== 'default' : patterns.some((pattern) => matches(pattern, name)),
    )
    const unknown = patterns.find((pattern) => !rows.some(({name}) => matches(pattern, name)))
    if (unknown !== undefined) throw noSuchSetting(unknown, nodes)
    const {text, notes, document} = settingsView(rows, nodes, this.style)
    this.print(text)
    for (const note of notes) this.note(note)
    if (notes.length > 0) this.setExit(EXIT.partial)
    return document
  }
}
