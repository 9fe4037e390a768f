import {BaseCommand} from '../../src/cli/framework/base-command.ts'
import {contextsPath, readContexts} from '../../src/cli/connection/contexts.ts'
import {prose} from '../../src/cli/framework/help-text.ts'
import {personalHint} from '../../src/tools/text/shell-quote.ts'
import {renderTable} from '../../src/cli/output/table.ts'

export default class ContextList extends BaseCommand {
  static override summary = 'Show the contexts, and which is the current one.'
  static override description = prose`
    A star marks the current context. Commands use it unless --node, --context, KV_NODE or KV_CONTEXT is set.
  `
  static override examples = ['<%= config.bin %> context list']

  async run(): Promise<unknown> {
    await this.parse(ContextList)
    const {current, byName} = readContexts()
    const rows = [...byName].map(([name, {node, passwordFile, user, tls}]) => [
      name === current ? '*' : '',
      name,
      node,
      passwordFile ?? '-',
      user ?? '-',
      tls ? 'yes' : 'no',
    ])
    const columns = [
      {title: ''},
      {title: 'NAME'},
      {title: 'NODE'},
      {title: 'PASSWORD FILE'},
      {title: 'USER'},
      {title: 'TLS'},
    ]
    if (rows.length > 0) this.print(renderTable(columns, rows, this.style.bold))
    else this.note(personalHint('There are no contexts. Create one: `kv context add NAME --node host:port`.'))
    const contexts = [...byName].map(([name, {node, passwordFile, ...more}]) => ({
      name,
      node,
      passwordFile: passwordFile ?? null,
      ...more,
    }))
    return {current, contexts, file: contextsPath()}
  }
}
