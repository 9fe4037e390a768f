import {BaseCommand} from '../../src/cli/framework/base-command.ts'
import {removeContext} from '../../src/cli/connection/contexts.ts'
import {contextArg} from '../../src/cli/framework/flags.ts'
import {prose} from '../../src/cli/framework/help-text.ts'

export default class ContextRemove extends BaseCommand {
  static override summary = 'Remove a context.'
  static override description = prose`
    Removes only the name; the cluster is not affected. If it was the current context, no context is current
    afterwards, and commands connect to 127.0.0.1:7379 again.
  `
  static override examples = ['<%= config.bin %> context remove test']
  static override args = contextArg

  async run(): Promise<unknown> {
    const {args} = await this.parse(ContextRemove)
    const {current} = removeContext(args.name)
    this.print(`${args.name} was removed${current === null ? '; no context is the current one' : ''}.`)
    return {removed: args.name, current}
  }
}
