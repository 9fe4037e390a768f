import {Args, Flags} from '@oclif/core'
import {BaseCommand} from '../../src/cli/framework/base-command.ts'
import {shortRanges} from '../../src/tools/text/ranges.ts'
import {clusterFlags} from '../../src/cli/connection/cluster-flags.ts'
import type {ClusterLink} from '../../src/tools/cluster/cluster-link.ts'
import {withCluster} from '../../src/cli/connection/connect.ts'
import {addressOf, findMember, memberById, memberName} from '../../src/tools/cluster/cluster-state.ts'
import {requireNamedBuckets} from '../../src/cli/cluster/databases.ts'
import {requireRoomForMove} from '../../src/cli/cluster/room.ts'
import {amountOf} from '../../src/cli/framework/flags.ts'
import {moveBuckets, planBuckets, type MovePlan, type MoveResult} from '../../src/cli/buckets/move.ts'
import {whatAndWhere} from '../../src/cli/buckets/guided-move.ts'
import {Progress} from '../../src/cli/output/progress.ts'
import {prose} from '../../src/cli/framework/help-text.ts'
import {renderTable} from '../../src/cli/output/table.ts'
import {formatCount, formatRate} from '../../src/tools/text/units.ts'
import {untilInterrupted} from '../../src/tools/cluster/wait.ts'
import {EXIT} from '../../src/errors.ts'
import type {ClusterState} from '../../src/tools/cluster/cluster-state.ts'

export default class BucketsMove extends BaseCommand {
  static override summary = 'Move buckets to another master while clients keep working.'
  static override description = prose`
    If the node has no replica of a bucket, it gets one first. The handover then takes milliseconds, and clients are
    redirected to the new master. The command waits until all buckets have moved.

    Ctrl-C and --timeout are safe at any time: moves in progress finish, the other buckets stay where they are, and
    running the same command again resumes. If some buckets cannot be moved, the command says why and exits 7. If
    they would fill the node above 90% of its memory limit, it moves nothing and exits 6.
  `
  static override examples = [
    '<%= config.bin %> buckets move 0-99,200 --to 10.0.0.3:7379',
    {description: 'A database:', command: '<%= config.bin %> buckets move db0 --to 10.0.0.3:7379'},
    {description: 'What would happen:', command: '<%= config.bin %> buckets move 0-8191 --to ab12 --dry-run'},
  ]
  static override args = {
    ranges: Args.string({
      ignoreStdin: true,
      description: 'Buckets, such as 0-99,200, or databases, such as db0. On a terminal, kv prompts for them.',
    }),
  }
  static override flags = {
    ...clusterFlags,
    to: Flags.string({
      helpValue: 'node',
      description: 'The new master: host:port, id or id prefix. Required; on a terminal, kv prompts for it.',
    }),
    'dry-run': Flags.boolean({description: 'Show what would be moved, and move nothing.'}),
    timeout: Flags.string({
      default: '10m',
      helpValue: 'time',
      description: 'How long to wait for all buckets to move.',
    }),
  }

  async run(): Promise<unknown> {
    const {args, flags} = await this.parse(BucketsMove)
    const {ranges, to: target} = await whatAndWhere(args.ranges, flags, (line) => this.note(line))
    // Report a mistyped range before contacting any node.
    requireNamedBuckets(ranges, {})
    const timeoutMs = amountOf('milliseconds', 'timeout', flags.timeout)
    return withCluster(flags, async (link) => {
      const state = await link.state()
      const buckets = requireNamedBuckets(ranges, state)
      const to = findMember(state, target)
      const plan = planBuckets(state, buckets, to.id)
      await requireRoomForMove(link, to.id, plan.moving)
      if (flags['dry-run']) return this.#showPlan(state, plan)
      const startedMs = performance.now()
      const result = await this.#move(link, {buckets, toId: to.id, timeoutMs})
      for (const {buckets: ranges, reason} of result.blocked) this.note(`Not moved: ${shortRanges(ranges)}, ${reason}.`)
      if (result.blocked.length > 0) this.setExit(EXIT.partial)
      this.print(summary(result, memberName(to)))
      return {to: to.id, ...result, elapsedMs: Math.round(performance.now() - startedMs)}
    })
  }

  async #move(link: ClusterLink, what: {buckets: number[]; toId: string; timeoutMs: number}): Promise<MoveResult> {
    using progress = new Progress()
    const startedMs = performance.now()
    const onProgress = (done: number, total: number): void =>
      progress.update(() => `Moving: ${formatRate(done, total, performance.now() - startedMs)}`)
    return await untilInterrupted((signal) => moveBuckets({...what, link, signal, onProgress}))
  }

  #showPlan(state: ClusterState, {to, moving, groups, already, blocked}: MovePlan): unknown {
    this.print(
      `${formatCount(moving.length)} buckets would move to ${memberName(to)}; ${formatCount(already)} are there.`,
    )
    const rows = groups.map(({from, buckets, count, toCopy}) => {
      const member = memberById(state, from)
      return [member ? addressOf(member) : from, formatCount(count), formatCount(toCopy), shortRanges(buckets)]
    })
    const columns = [
      {title: 'FROM'},
      {title: 'COUNT', align: 'right'},
      {title: 'TO COPY', align: 'right'},
      {title: 'BUCKETS'},
    ] as const
    if (rows.length > 0) this.print(`\n${renderTable(columns, rows, this.style.bold)}`)
    for (const {buckets, reason} of blocked) this.print(`\nCannot move: ${shortRanges(buckets)}, ${reason}.`)
    return {dryRun: true, to: to.id, moves: groups, already, blocked}
  }
}

function summary({moved, already}: MoveResult, name: string): string {
  const before = already === 0 ? '' : `; ${formatCount(already)} were there before`
  return `${moved === 1 ? '1 bucket' : `${formatCount(moved)} buckets`} moved to ${name}${before}.`
}
