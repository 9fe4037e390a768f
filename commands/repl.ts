import {Flags} from '@oclif/core'
import {BaseCommand} from '../src/cli/framework/base-command.ts'
import {clusterFlags} from '../src/cli/connection/cluster-flags.ts'
import {typedTarget} from '../src/cli/connection/data-target.ts'
import {keyChoiceFlags} from '../src/cli/framework/flags.ts'
import {outliveReader} from '../src/cli/output/closed-pipe.ts'
import {prose} from '../src/cli/framework/help-text.ts'
import {EXIT} from '../src/errors.ts'

export default class Repl extends BaseCommand {
  static override summary = 'Open an interactive console.'
  static override description = prose`
    Runs data commands and kv commands, with inline hints, Tab completion, history (including Ctrl-R) and pipes. For
    example: get a, hgetall user:1 | jq ., buckets list, watch 1 node list, help set. The cluster looks like one Redis
    server, as it does for kv exec. The prompt shows the database, and select changes it.

    Without a terminal, it reads commands from stdin, prints no prompt, and stops at the first one that fails (exit
    code 1). Dangerous commands ask for confirmation once; in a script they are refused without --yes. A script
    starts no program and uses no file without --allow-shell.
  `
  static override examples = [
    '<%= config.bin %> repl',
    {description: 'Another cluster:', command: '<%= config.bin %> repl -n 10.0.0.7:7379'},
    {description: 'A script:', command: 'printf "set a 1\\nget a\\n" | <%= config.bin %> repl --json'},
  ]
  static override flags = {
    ...clusterFlags,
    ...keyChoiceFlags,
    'keep-going': Flags.boolean({
      description: 'In a script, continue after a failed line. The exit code is still 1.',
    }),
    'allow-shell': Flags.boolean({
      description: 'Let a script use |, >, eval @file, and the kv commands that use files or start processes.',
    }),
    yes: Flags.boolean({char: 'y', description: 'Do not ask before dangerous commands.'}),
  }

  async run(): Promise<unknown> {
    const {flags, metadata} = await this.parse(Repl)
    outliveReader()
    const {runConsole} = await import('../src/repl/main.ts')
    const isGood = await runConsole({
      ...typedTarget(flags, metadata.flags['node']?.setFromDefault),
      flags,
      commands: this.config.commands,
      isJson: this.jsonEnabled(),
      isYes: flags.yes,
      allowsShell: flags['allow-shell'],
      keepsGoing: flags['keep-going'],
      style: this.style,
      errorStyle: this.errorStyle,
    })
    if (!isGood) this.setExit(EXIT.failed)
    return undefined
  }
}
