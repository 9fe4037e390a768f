import {Flags} from '@oclif/core'
import {BaseCommand} from '../../src/cli/framework/base-command.ts'
import {addContext, contextsPath} from '../../src/cli/connection/contexts.ts'
import {accessFlags, contextArg} from '../../src/cli/framework/flags.ts'
import {prose} from '../../src/cli/framework/help-text.ts'

export default class ContextAdd extends BaseCommand {
  static override summary = 'Save a cluster under a name, to use instead of addresses.'
  static override description = prose`
    A context stores one or more nodes of a cluster and how to connect: the user, the password file and TLS settings.
    It replaces an existing context of the same name. The first context becomes the current one, which commands use
    when you name no node.

    Contexts are stored in kv/contexts.json under XDG_CONFIG_HOME (default ~/.config).
  `
  static override examples = [
    '<%= config.bin %> context add prod --node 10.0.0.1:7379,10.0.0.2:7379 --password-file ~/.kv-prod',
    '<%= config.bin %> context add safe --node kv1.example.com:7379 --ca ca.pem --user ada --password-file ~/.kv-ada',
    {description: 'For one command only:', command: '<%= config.bin %> context add test --node 127.0.0.1:7400'},
  ]
  static override args = contextArg
  static override flags = {
    node: Flags.string({
      char: 'n',
      required: true,
      helpValue: 'host:port,...',
      description: 'Any node of the cluster. Given a comma-separated list, kv uses the first that answers.',
    }),
    ...accessFlags,
  }

  async run(): Promise<unknown> {
    const {args, flags} = await this.parse(ContextAdd)
    const passwordFile = flags['password-file']
    const {current} = addContext(args.name, flags)
    const isCurrent = current === args.name
    this.print(`${args.name} is ${flags.node}${isCurrent ? ', and the current context' : ''}.`)
    return {name: args.name, node: flags.node, passwordFile: passwordFile ?? null, isCurrent, file: contextsPath()}
  }
}
