import {clusterFlags} from '../../src/cli/connection/cluster-flags.ts'
import {prose} from '../../src/cli/framework/help-text.ts'
import {BaseCommand} from '../../src/cli/framework/base-command.ts'
import {counted, formatBytes} from '../../src/tools/text/units.ts'
import {checkMigration, sourceInWords} from '../../src/tools/migrate/check.ts'
import {parseSource} from '../../src/tools/migrate/source-login.ts'
import {sourceArg, sourceFlags} from '../../src/cli/migrate/source-flags.ts'
import {Source} from '../../src/tools/migrate/source.ts'
import {withTarget} from '../../src/cli/migrate/with-target.ts'
import {personalHint} from '../../src/tools/text/shell-quote.ts'
import {EXIT} from '../../src/errors.ts'

export default class MigrateCheck extends BaseCommand {
  static override summary = 'Say whether kv can take over from a Redis or Valkey server, and what it lacks.'
  static override description = prose`
    It reads the old server's version, size, settings, modules, users and command statistics, and changes nothing.
    It exits 3 if something keeps the migration from starting.
  `
  static override examples = [
    '<%= config.bin %> migrate check redis://old:6379',
    {description: 'With Sentinel:', command: '<%= config.bin %> migrate check redis+sentinel://old:26379/mymaster'},
  ]
  static override args = sourceArg
  static override flags = {...clusterFlags, ...sourceFlags}

  async run(): Promise<unknown> {
    const {args, flags} = await this.parse(MigrateCheck)
    const source = new Source(parseSource(args.source, flags))
    const [checked, copies] = await withTarget(
      flags,
      async (target) => [await checkMigration(target, source), target.state.wantedCopies] as const,
    ).finally(() => source.close())
    const {masters, topology, users, modules, findings} = checked
    const keys = masters.flatMap((one) => one.keys).reduce((sum, count) => sum + count, 0)
    const memoryBytes = masters.reduce((sum, {bytes}) => sum + bytes, 0)
    const policy = masters[0]!.info.get('maxmemory_policy') ?? null
    const isOk = findings.every(({severity}) => severity !== 'blocker')
    const where = topology.kind === 'cluster' ? 'spread over the nodes' : 'each database on one node'
    this.print(`Source    ${sourceInWords(checked)}`)
    this.print(`Keys      ${counted(keys, 'key')}`)
    this.print(`Memory    about ${formatBytes(memoryBytes)} for each copy (kv keeps ${copies}), ${where}`)
    this.print(`Eviction  ${policy ?? 'not known'}`)
    this.print(`Users     ${users?.join(', ') ?? 'the server does not list them, so none are copied'}\n`)
    for (const {severity, text, hint} of findings) {
      const label = severity === 'blocker' ? this.style.red('Blocker:') : this.style.yellow('Warning:')
      this.print(`${label} ${personalHint([text, hint ?? ''].join(' ').trim())}`)
    }
    if (isOk) this.print(personalHint(`Ready for \`kv migrate start ${source.url}\`.`))
    else this.setExit(EXIT.unhealthy)
    const server = {source: source.url, kind: topology.kind, product: masters[0]!.product, masters: masters.length}
    return {ok: isOk, ...server, keys, memoryBytes, copies, policy, users, modules, findings}
  }
}
