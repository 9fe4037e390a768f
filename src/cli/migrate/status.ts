/** `kv migrate status`: the nodes' view of the migration, and the source's current state. */
import {KvError} from '../../errors.ts'
import {
  PHASE_WORDS,
  isActive,
  type FollowerReport,
  type Migration,
  type Phase,
  type ShardReport,
} from '../../protocol/migration.ts'
import {migrationProblems} from '../check/migration-check.ts'
import {counted, formatBytes, formatCount} from '../../tools/text/units.ts'
import {progressBar} from '../output/progress.ts'
import {liftCommand} from '../../tools/migrate/fence.ts'
import {sourceOf, type SourceFlags} from '../../tools/migrate/source-login.ts'
import {clientsInWords, directClients, type DirectClient} from '../../tools/migrate/survey.ts'
import type {Target} from '../../tools/migrate/target.ts'

export interface Status {
  readonly phase: Phase | 'none'
  readonly source: string | null
  readonly isFollowerRunning: boolean
  readonly masters: readonly ShardReport[]
  /** Bytes of the replication stream that kv has not applied; null: not known. */
  readonly lagBytes: number | null
  /** Clients whose commands kv passes on, and those that use the source directly; null: not known. */
  readonly passedClients: number
  readonly directClients: readonly DirectClient[] | null
  /** For each server that is or may be fenced, the command that lifts it. */
  readonly liftCommands: readonly string[]
  readonly problems: readonly string[]
  readonly notes: readonly string[]
}

export async function statusOf(target: Target, flags: SourceFlags): Promise<Status> {
  const {migration} = await target.follow()
  const states = await target.askAll('STATE')
  const reports = states.flatMap((state) => state?.report ?? [])
  const report = isActive(migration) ? (reports.find(({failure}) => failure !== undefined) ?? reports[0]) : undefined
  const isFollowerRunning = report !== undefined && report.failure === undefined
  const problems = migrationProblems({migration}, {nodeFlag: ''}).map(({text, command}) =>
    text.includes('Run it again') ? text.replace('Run it', `Run \`${command}\``) : `${text} Run \`${command}\`.`,
  )
  if (isActive(migration) && migration.phase !== 'aborting' && !isFollowerRunning)
    problems.push(
      `The follower is not running.${report ? ` ${report.failure}` : ''} Run \`kv migrate start ${migration.source}\`.`,
    )
  if (isFollowerRunning) problems.push(...new Set(report.shards.flatMap(({problem}) => problem || [])))
  return {
    phase: migration?.phase ?? 'none',
    source: migration?.source ?? null,
    isFollowerRunning,
    masters: report?.shards ?? [],
    passedClients: states.reduce((sum, state) => sum + (state?.passing.clients ?? 0), 0),
    liftCommands: migration?.fenced.map(liftCommand) ?? [],
    problems,
    ...(isActive(migration)
      ? await askSource(migration, report, flags)
      : {lagBytes: null, directClients: null, notes: []}),
  }
}

async function askSource(
  migration: Migration,
  report: FollowerReport | undefined,
  flags: SourceFlags,
): Promise<Pick<Status, 'lagBytes' | 'directClients' | 'notes'>> {
  const source = sourceOf(migration, flags)
  try {
    const {shards} = await source.topology()
    let lagBytes: number | null = 0
    for (const {master, slots} of shards) {
      const own = report?.shards.find((one) => one.slots === slots && one.step === 'streaming')
      const offset = Number((await source.info(master, 'replication')).get('master_repl_offset'))
      lagBytes = own && lagBytes !== null ? lagBytes + Math.max(0, offset - own.applied) : null
    }
    return {lagBytes, directClients: await directClients(source, shards), notes: []}
  } catch (error) {
    if (!(error instanceof KvError)) throw error
    const note = `The lag and the direct clients are not known. ${error.message} ${error.hint ?? ''}`
    return {lagBytes: null, directClients: null, notes: [note.trim()]}
  } finally {
    source.close()
  }
}

/** One line for all masters. */
export function progressInWords(shards: readonly ShardReport[]): string {
  const busy = shards.filter(({step}) => step !== 'streaming')
  const sum = (some: readonly ShardReport[], of: (shard: ShardReport) => number): number =>
    some.reduce((all, shard) => all + of(shard), 0)
  if (busy.length === 0) return `${formatBytes(sum(shards, ({received, applied}) => received - applied))} to apply`
  const {step} = busy.find((one) => one.step === 'receiving') ?? busy[0]!
  const same = busy.filter((one) => one.step === step)
  const [done, total] = [sum(same, (one) => one.done), sum(same, (one) => one.total)]
  if (step === 'connecting') return 'connecting'
  if (step === 'scanning') return `scanning ${progressBar(done, total)} of ${formatCount(total)} keys`
  return `${step} the snapshot, ${total === 0 ? formatBytes(done) : `${progressBar(done, total)} of ${formatBytes(total)}`}`
}

export function statusLines(status: Status): string[] {
  const {phase, masters, lagBytes, directClients: direct, liftCommands} = status
  if (phase === 'none') return ['No migration has been started.']
  const rows: [string, string][] = [
    ['Source', status.source!],
    ['Phase', `${phase}: ${PHASE_WORDS[phase]}`],
  ]
  if (status.isFollowerRunning) rows.push(['Follower', progressInWords(masters)])
  if (lagBytes !== null) rows.push(['Lag', formatBytes(lagBytes)])
  if (phase !== 'done' && phase !== 'aborted') rows.push(['Through kv', counted(status.passedClients, 'client')])
  if (direct !== null) rows.push(['Direct', direct.length === 0 ? 'no clients' : clientsInWords(direct)])
  for (const command of liftCommands) rows.push(['To unfence', command])
  return [...rows.map(([name, text]) => `${name.padEnd(12)}${text}`), ...status.problems.flatMap((text) => ['', text])]
}
