import {readFileSync} from 'node:fs'
import {join} from 'node:path'
import {Args} from '@oclif/core'
import {BaseCommand} from '../src/cli/framework/base-command.ts'
import {SHELLS} from '../src/cli/completion/grammar.ts'
import {FILE_NAMES, INSTALL_HINTS} from '../src/cli/completion/scripts.ts'
import {prose} from '../src/cli/framework/help-text.ts'

export default class Completion extends BaseCommand {
  static override summary = 'Print a shell completion script.'
  static override description = prose`
    Prints a script for bash, zsh or fish that completes commands, flags and fixed flag values. For context and node
    names, the script calls kv.

    The script is generated when kv is built, so install it again after an update. On a terminal, the command explains
    how to install it.
  `
  static override examples = [
    '<%= config.bin %> completion bash',
    {
      description: 'For this shell and the next ones:',
      command: '<%= config.bin %> completion bash > ~/.local/share/bash-completion/completions/kv',
    },
  ]
  static override args = {
    shell: Args.string({required: true, ignoreStdin: true, options: [...SHELLS], description: 'The shell.'}),
  }

  async run(): Promise<unknown> {
    const {args} = await this.parse(Completion)
    const shell = SHELLS.find((one) => one === args.shell)!
    const script = readFileSync(join(this.config.root, 'dist/completions', FILE_NAMES[shell]), 'utf8')
    this.print(script.trimEnd())
    if (process.stderr.isTTY) this.note(`\n${INSTALL_HINTS[shell]}`)
    return {shell, fileName: FILE_NAMES[shell], script}
  }
}
