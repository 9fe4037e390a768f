import {Flags} from '@oclif/core'
import {clusterFlags} from '../../src/cli/connection/cluster-flags.ts'
import {checkCluster, onceUp, whenWell, type Checked} from '../../src/cli/check/cluster-health.ts'
import {problemLines, shownCommand} from '../../src/cli/cluster/cluster-report.ts'
import {withCluster} from '../../src/cli/connection/connect.ts'
import {amountOf} from '../../src/cli/framework/flags.ts'
import {levelNote, levelsOf} from '../../src/cli/cluster/upgrade.ts'
import {personalHint} from '../../src/tools/text/shell-quote.ts'
import {prose} from '../../src/cli/framework/help-text.ts'
import {failureJson, failureLine, toFailure} from '../../src/cli/framework/error-report.ts'
import {counted} from '../../src/tools/text/units.ts'
import {WatchCommand, watchFlags, type View} from '../../src/cli/framework/watch-command.ts'
import {EXIT} from '../../src/errors.ts'
import {askRedisCluster} from '../../src/cli/cluster/redis-state.ts'

const TIMEOUT = '60s'

export default class ClusterCheck extends WatchCommand {
  static override summary = 'List what is wrong with the cluster, and how to fix it.'
  static override description = prose`
    Reads the cluster's state from one node, then queries every node, and lists the problems. Those that keep clients
    from their data come first. Problems that follow from another one appear only with --json. Below each problem is the
    command that fixes it, or the first step. The check changes nothing.

    The cluster is healthy when every bucket is served and has all its copies, and no node refuses writes. The
    command then exits 0. It exits 3 if there is any problem, including replicas that are still being created. With
    --wait it repeats the check until the cluster is healthy and no bucket moves. On timeout it lists
    the remaining problems and exits 124.

    It warns if the loss of one node would stop the cluster, or would not fit the memory of the others. A warning does
    not change the exit code.

    On a Redis or Valkey cluster it finds uncovered and half-migrated slots, failed nodes, masters without a replica,
    and a master that shares a host with its replica.
  `
  static override examples = [
    '<%= config.bin %> cluster check',
    {description: 'In a script:', command: '<%= config.bin %> cluster check --json || notify-someone'},
    {description: 'Wait until replicas are restored:', command: '<%= config.bin %> cluster check --wait --timeout 5m'},
  ]
  static override flags = {
    ...clusterFlags,
    ...watchFlags,
    wait: Flags.boolean({exclusive: ['watch'], description: 'Wait until there are no problems.'}),
    timeout: Flags.string({
      helpValue: 'time',
      dependsOn: ['wait'],
      description: `How long --wait waits. Default: ${TIMEOUT}.`,
    }),
  }

  async run(): Promise<unknown> {
    const {flags} = await this.parse(ClusterCheck)
    if (!flags.wait)
      return this.show(flags, async (link) =>
        this.#viewOf(await onceUp(() => checkCluster(link.allowRedis(askRedisCluster), flags))),
      )
    const timeoutMs = amountOf('milliseconds', 'timeout', flags.timeout ?? TIMEOUT)
    const {checked, late} = await withCluster(flags, (link) =>
      whenWell(link.allowRedis(askRedisCluster), flags, timeoutMs),
    )
    const document = this.showOnce(this.#viewOf(checked))
    if (!late) return document
    const failure = toFailure(late, {commandId: this.id})
    if (!this.jsonEnabled()) this.note(`${this.errorStyle.red('kv:')} ${failureLine(failure)}`)
    this.setExit(EXIT.timeout)
    return {...document, ...failureJson(failure)}
  }

  #viewOf({state, problems, notes}: Checked): View {
    const isOk = problems.length === 0
    const logs = state.members.filter(({log}) => log !== undefined).length
    const nodes = counted(state.members.length - logs, 'node') + (logs === 0 ? '' : ` and ${counted(logs, 'data log')}`)
    const text = isOk
      ? `The cluster of ${nodes} is ${this.style.green('healthy')}.`
      : problemLines(problems, this.style)
    const shown = problems.map((problem) => ({...problem, command: shownCommand(problem.command)}))
    const {now: level, newest, late} = levelsOf(state)
    const heldBackBy = late.map(({id}) => id)
    const document = {
      ...{ok: isOk, clusterId: state.clusterId, revision: state.revision, problems: shown},
      ...{level, newestLevel: newest, heldBackBy, notes},
    }
    const note = levelNote(state)
    const all = [...(note === null ? [] : [note]), ...notes].map(personalHint)
    return {text, document, ...(all.length > 0 && {notes: all}), ...(!isOk && {exit: EXIT.unhealthy})}
  }
}
