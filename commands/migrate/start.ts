import {wholeNumber} from '../../src/cli/framework/flags.ts'
import {DATABASES_MAX} from '../../src/constants.ts'
import {Flags} from '@oclif/core'
import {untilInterrupted} from '../../src/tools/cluster/wait.ts'
import {clusterFlags} from '../../src/cli/connection/cluster-flags.ts'
import {prose} from '../../src/cli/framework/help-text.ts'
import {BaseCommand} from '../../src/cli/framework/base-command.ts'
import {confirm} from '../../src/cli/input/confirm.ts'
import {parseSource} from '../../src/tools/migrate/source-login.ts'
import {sourceArg, sourceFlags} from '../../src/cli/migrate/source-flags.ts'
import {Source} from '../../src/tools/migrate/source.ts'
import {startMigration, type StartOptions} from '../../src/tools/migrate/start.ts'
import {progressInWords} from '../../src/cli/migrate/status.ts'
import {withTarget, storeSettings} from '../../src/cli/migrate/with-target.ts'
import {Progress} from '../../src/cli/output/progress.ts'
import {personalHint} from '../../src/tools/text/shell-quote.ts'
import {KvError} from '../../src/errors.ts'

export default class MigrateStart extends BaseCommand {
  static override summary = 'Copy a running Redis or Valkey, and follow its writes until the cutover.'
  static override description = prose`
    It runs until kv migrate cutover or kv migrate abort, and waits out failovers on both sides. If it stops, run it again:
    it resumes, and applies nothing twice. It also copies users, functions and the eviction policy.

    Meanwhile the standalone port passes its commands to the old server, so applications can move to kv's address one by one.
  `
  static override examples = [
    {description: 'A server, or any node of a cluster:', command: '<%= config.bin %> migrate start redis://old:6379'},
    {
      description: 'With Sentinel, TLS and a user:',
      command: '<%= config.bin %> migrate start rediss+sentinel://mover@old:26379/mymaster --source-password-file pw',
    },
  ]
  static override args = sourceArg
  static override flags = {
    ...clusterFlags,
    dir: Flags.string({
      helpValue: 'dir',
      description: 'Folder for the snapshot and the last writes. Default: one in ~/.local/state/kv.',
    }),
    replace: Flags.boolean({
      description:
        "Delete kv's keys in the buckets that the migration fills, even if the old server has far fewer keys.",
    }),
    'allow-open': Flags.boolean({
      description: 'Start although a login may do more in kv than on the old server, such as one without a password.',
    }),
    spread: wholeNumber({
      min: 0,
      max: DATABASES_MAX - 1,
      helpValue: 'database',
      description: 'Spread this database over all nodes first. It must be empty in kv.',
    }),
    scan: Flags.boolean({description: 'Copy once by SCAN and DUMP, and take over. All writes must have stopped.'}),
    yes: Flags.boolean({char: 'y', description: 'Do not ask before copying by SCAN.'}),
    ...sourceFlags,
  }

  async run(): Promise<unknown> {
    const {args, flags} = await this.parse(MigrateStart)
    const [source, progress] = [new Source(parseSource(args.source, flags)), new Progress()]
    let [toldPhase, toldProblem] = ['copying', '']
    const onNote = (line: string): void => {
      progress.done()
      this.note(personalHint(line))
    }
    const onReport: StartOptions['onReport'] = ({shards}, {phase}) => {
      const problem = shards.find((shard) => shard.problem !== '')?.problem ?? ''
      if (problem !== toldProblem) onNote(problem === '' ? 'Resumed.' : `Waiting. ${problem}`)
      if (phase !== toldPhase && phase === 'following') onNote('Following. kv is ready for `kv migrate cutover`.')
      ;[toldPhase, toldProblem] = [phase, problem]
      if (phase === 'copying') progress.update(() => `Copying: ${progressInWords(shards)}`)
    }
    const options = {
      ...{source, dir: flags.dir, replaces: flags.replace, scans: flags.scan, spread: flags.spread, onNote, onReport},
      allowsOpen: flags['allow-open'],
      confirm: (text: string) => confirm({text, isGiven: flags.yes}),
    }
    const {phase} = await withTarget(flags, (target) =>
      untilInterrupted((signal) => startMigration({...options, target, signal, storeSettings})),
    ).finally(() => {
      progress.done()
      source.close()
    })
    if (phase !== 'done' && !phase.startsWith('abort'))
      throw new KvError('E_MIGRATION', 'Another follower has taken the place of this one.', 'See `kv migrate status`.')
    this.print(phase === 'done' ? 'kv has taken over.' : 'The migration was aborted.')
    return {phase: phase === 'done' ? phase : 'aborted'}
  }
}
