import {Args} from '@oclif/core'
import {changeSettings, rowsOf, settingName} from '../../src/cli/config/cluster-settings.ts'
import {settingsView} from '../../src/cli/config/settings-table.ts'
import {clusterFlags} from '../../src/cli/connection/cluster-flags.ts'
import {withCluster} from '../../src/cli/connection/connect.ts'
import {BaseCommand} from '../../src/cli/framework/base-command.ts'
import {prose} from '../../src/cli/framework/help-text.ts'
import {mayHavePassword} from '../../src/cli/input/secret-words.ts'
import {KvError} from '../../src/errors.ts'
import {queuesAtRisk, readDatabaseUse} from '../../src/cli/database/database-use.ts'

export default class ConfigSet extends BaseCommand {
  static override summary = 'Change settings on all nodes.'
  static override description = prose`
    Every running node checks the values first. If one refuses them, no node changes. The cluster stores the values, so they
    also reach nodes that are down or join later. They override each node's flags, variables and file until kv config unset.

    Names and values are those of CONFIG SET. A limit such as maxmemory applies to each node or core.
  `
  static override examples = [
    '<%= config.bin %> config set maxmemory 4gb maxmemory-policy allkeys-lru',
    {description: 'A negative value:', command: '<%= config.bin %> config set slowlog-log-slower-than -- -1'},
  ]
  static override strict = false
  static override args = {
    name: Args.string({required: true, ignoreStdin: true, description: 'A setting.'}),
    value: Args.string({ignoreStdin: true, description: 'Its new value. More names and values may follow.'}),
  }
  static override flags = clusterFlags

  async run(): Promise<unknown> {
    const {argv, flags} = await this.parse(ConfigSet)
    const words = (argv as string[]).map((word, i) => (i % 2 === 0 ? settingName(word) : word))
    const names = words.filter((_, i) => i % 2 === 0)
    if (mayHavePassword(`config set ${names.join(' ')}`)) {
      const hint = "Change each node's password file, or use `kv user set default --new-password-file FILE`."
      throw new KvError('E_USAGE', 'kv config set does not change passwords.', hint)
    }
    if (words.length % 2 !== 0)
      throw new KvError('E_USAGE', 'Each name needs one value.', 'Put a value that has spaces in quotes.')
    const [nodes, risks] = await withCluster(flags, async (link) => [
      await changeSettings(link, 'SET', words),
      names.includes('maxmemory-policy') ? queuesAtRisk(await readDatabaseUse(await link.state(), link)) : [],
    ])
    const rows = rowsOf(nodes, ({name}) => names.includes(name))
    const {text, notes, document} = settingsView(rows, nodes, this.style)
    this.print(text)
    for (const note of [...notes, ...risks]) this.note(note)
    return document
  }
}
