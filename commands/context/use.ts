import {BaseCommand} from '../../src/cli/framework/base-command.ts'
import {useContext} from '../../src/cli/connection/contexts.ts'
import {contextArg} from '../../src/cli/framework/flags.ts'
import {prose} from '../../src/cli/framework/help-text.ts'

export default class ContextUse extends BaseCommand {
  static override summary = 'Make a context the current one.'
  static override description = prose`
    Commands that name no node then connect to this cluster. --node, --context, KV_NODE and KV_CONTEXT still take
    precedence.
  `
  static override examples = ['<%= config.bin %> context use prod']
  static override args = contextArg

  async run(): Promise<unknown> {
    const {args} = await this.parse(ContextUse)
    const {node} = useContext(args.name)
    this.print(`${args.name} is the current context now: ${node}.`)
    if (process.env['KV_NODE']) this.note(`KV_NODE is set to ${process.env['KV_NODE']}, and takes precedence.`)
    return {current: args.name, node}
  }
}
