import {Flags} from '@oclif/core'
import {formatAddress} from '../../src/base/address.ts'
import {
  planRestart,
  readPlan,
  removePlan,
  restartRisk,
  savePlan,
  type RestartPlan,
} from '../../src/cli/cluster/restart-plan.ts'
import {restartNode, untilSteady, type RestartOptions} from '../../src/cli/cluster/restart.ts'
import {levelNote, levelsOf, requireRolling} from '../../src/cli/cluster/upgrade.ts'
import {clusterFlags} from '../../src/cli/connection/cluster-flags.ts'
import {withCluster} from '../../src/cli/connection/connect.ts'
import {BaseCommand} from '../../src/cli/framework/base-command.ts'
import {amountOf} from '../../src/cli/framework/flags.ts'
import {prose} from '../../src/cli/framework/help-text.ts'
import {confirm, confirmOnTerminal} from '../../src/cli/input/confirm.ts'
import {Progress} from '../../src/cli/output/progress.ts'
import {requireCluster} from '../../src/tools/cluster/rebalance.ts'
import {untilInterrupted} from '../../src/tools/cluster/wait.ts'
import {counted} from '../../src/tools/text/units.ts'

const NONE_LEFT = 'That restart is complete, so no node was stopped now. For a new restart, run this again.'

export default class ClusterRestart extends BaseCommand {
  static override summary = 'Restart the nodes one by one, under their supervisor.'
  static override description = prose`
    Each node hands its masters over and exits with code 75. Its supervisor, such as systemd or Docker, starts it again
    with the installed version and configuration. Without a supervisor, start each node yourself when it has stopped.
    The next node stops when this one has caught up, so clients keep working.

    The command halts at the first node that stays away, and exits 124. Run it again to continue, also after Ctrl-C. It
    remembers its progress for a day, in a file under XDG_STATE_HOME (default ~/.local/state).
  `
  static override examples = [
    '<%= config.bin %> cluster restart',
    {
      description: 'With time to start each node by hand:',
      command: '<%= config.bin %> cluster restart --start-timeout 5m',
    },
  ]
  static override flags = {
    ...clusterFlags,
    'from-start': Flags.boolean({description: 'Restart all nodes, instead of continuing an unfinished restart.'}),
    'dry-run': Flags.boolean({description: 'Show the order of the nodes, and stop none.'}),
    yes: Flags.boolean({char: 'y', description: 'Do not ask for confirmation.'}),
    'start-timeout': Flags.string({
      default: '60s',
      helpValue: 'time',
      description: 'How long to wait until a stopped node is started again.',
    }),
    timeout: Flags.string({
      default: '10m',
      helpValue: 'time',
      description: 'How long a node may take to stop, to load its data, and to catch up.',
    }),
  }
  readonly #progress = new Progress()

  async run(): Promise<unknown> {
    const {flags} = await this.parse(ClusterRestart)
    const timeoutMs = amountOf('milliseconds', 'timeout', flags.timeout)
    const startTimeoutMs = amountOf('milliseconds', 'start-timeout', flags['start-timeout'])
    return withCluster(flags, async (link) => {
      const state = await link.state()
      requireCluster(state)
      requireRolling(levelsOf(state).now)
      const {clusterId} = state
      const earlier = flags['from-start'] ? null : await readPlan(clusterId)
      const nodes = namesOf(earlier ?? planRestart(state))
      const text = earlier
        ? `This continues the restart that began at ${new Date(earlier.beganAt).toISOString()}, of ${nodes.join(', ')}.`
        : `This restarts ${counted(nodes.length, 'node')}, one by one: ${nodes.join(', ')}.`
      const risk = restartRisk(state)
      if (flags['dry-run']) {
        this.print(risk === null ? text : `${text} ${risk}`)
        return {nodes, restarted: [], resumed: earlier !== null}
      }
      this.note(text)
      await (risk === null ? confirmOnTerminal(flags.yes) : confirm({text: risk, isGiven: flags.yes}))
      const onProgress = (left: string): void => this.#progress.update(() => `Waiting: ${left}`)
      const options = {link, flags, clusterId, timeoutMs, startTimeoutMs, onProgress}
      return untilInterrupted((signal) => this.#restart(earlier, {...options, signal}))
    }).finally(() => this.#progress.done())
  }

  async #restart(earlier: RestartPlan | null, options: RestartOptions): Promise<object> {
    const plan = earlier ?? planRestart(await untilSteady(options))
    const nodes = namesOf(plan)
    const restarted: string[] = []
    await savePlan(options.clusterId, plan)
    for (const [i, cores] of plan.nodes.entries()) {
      const label = `[${i + 1}/${nodes.length}] ${nodes[i]}`
      const onProgress = (left: string): void => this.#progress.update(() => `${label}: ${left}`)
      const isRestarted = await restartNode(cores, {...options, onProgress})
      if (isRestarted) restarted.push(nodes[i]!)
      this.#progress.done()
      this.note(`${label} ${isRestarted ? 'is back, and has caught up' : 'has restarted already'}.`)
    }
    const next = levelNote(await untilSteady(options))
    await removePlan(options.clusterId)
    this.#progress.done()
    this.print(restarted.length > 0 ? `Restarted ${counted(nodes.length, 'node')}.` : NONE_LEFT)
    if (next !== null) this.note(next)
    return {nodes, restarted, resumed: earlier !== null}
  }
}

function namesOf({nodes}: RestartPlan): string[] {
  return nodes.map(([first]) => formatAddress(first!))
}
