/**
 * `kv migrate start`: begins a migration, or takes up the one that is under way, and follows the source until that
 * ends.
 */
import {resolve} from 'node:path'
import {formatAddress} from '../../base/address.ts'
import {formatBuckets} from '../../base/bucket-ranges.ts'
import {KvError} from '../../errors.ts'
import {isActive, type FollowerReport, type Migration} from '../../protocol/migration.ts'
import {spread} from '../database/spread.ts'
import {carryRestrictions, carrySettings, carryUsers, type RestrictionOptions} from './carry-over.ts'
import {checkMigration, sourceInWords, type Checked} from './check.ts'
import {defaultFolder, dropSpools, ofFolder, removeFolder, takeFolder} from './folder.ts'
import {Follower} from './follower/follower.ts'
import {copyByScan} from './scan-copy.ts'
import {parseSource, saveLogin} from './source-login.ts'
import {newId} from './target.ts'
import {carryIndexes} from './indexes.ts'
import {isRole} from '../../base/user-names.ts'

const ONLY_BY_SCAN =
  'The old server forbids PSYNC, so kv copies it once, by SCAN and DUMP. All its writes must stop first.'

export interface StartOptions extends RestrictionOptions {
  /** Default: that of the migration under way, or one in the user's state folder. */
  readonly dir?: string | undefined
  /** Keys that kv has in the followed buckets may be deleted. */
  readonly replaces: boolean
  /** A login may do more in kv than on the old server. */
  readonly allowsOpen: boolean
  readonly scans: boolean
  /** This database of kv is spread first. */
  readonly spread?: number | undefined
  readonly signal: AbortSignal
  /** Errors: E_REFUSED. */
  readonly confirm: (text: string) => Promise<void>
  readonly onReport: (report: FollowerReport, migration: Migration) => void
  readonly onNote: (line: string) => void
}

/** Returns the migration when it has ended, or has another follower. Errors: many; each leaves the source as it was. */
export async function startMigration(options: StartOptions): Promise<Migration> {
  const {target, source, signal} = options
  const before = target.state.migration
  if (options.spread !== undefined) await spreadFirst(options, options.spread)
  const checked = await checkMigration(target, source)
  const scans = await admit(options, checked)
  const dir = resolve(options.dir ?? (isActive(before) ? before.dir : defaultFolder(target.state.clusterId)))
  try {
    const lock = await takeFolder(dir)
    const ended = await run(options, checked, dir, scans).finally(() => lock.release())
    if (!isActive(ended) || ended.phase === 'aborting') await removeFolder(dir)
    return ended
  } catch (error) {
    if (!signal.aborted) throw ofFolder(error, dir)
    const hint = 'The same command resumes the migration, and `kv migrate abort` ends it.'
    throw new KvError('E_INTERRUPTED', 'The follower has stopped. The old server still has all data.', hint)
  }
}

/** The old server is asked first, so that a wrong address changes nothing. */
async function spreadFirst({target, source, signal, onNote}: StartOptions, database: number): Promise<void> {
  await source.topology()
  const confirm = (): Promise<void> =>
    Promise.reject(
      new KvError(
        'E_TARGET',
        `Database ${database} of kv has keys of its own.`,
        'Empty it with FLUSHDB, or run `kv database spread` first.',
      ),
    )
  const {wasSpread} = await spread({
    link: target.link,
    database,
    isOffline: false,
    signal,
    confirm,
    onProgress: () => undefined,
  })
  if (!wasSpread) onNote(`Database ${database} is spread over all nodes.`)
  await target.refresh()
}

/** Checks the findings, and returns true if the source is to be copied by SCAN. */
async function admit(options: StartOptions, checked: Checked): Promise<boolean> {
  const {target, source, replaces, allowsOpen, scans, confirm, onNote} = options
  const {migration} = target.state
  for (const {kind, severity, code, text, hint} of checked.findings) {
    // Resuming grants no new access, and the cutover asks about permissions again.
    const isAccepted = (kind === 'own-keys' && replaces) || (kind === 'open' && (allowsOpen || isActive(migration)))
    if (severity === 'blocker' && !isAccepted) throw new KvError(code!, text, hint)
    if (kind === 'open' || (severity === 'warning' && kind !== 'no-psync')) onNote(text)
  }
  if (isActive(migration)) {
    const servers = checked.topology.shards.flatMap(({master, replicas}) => [master, ...replicas])
    const earlier = parseSource(migration.source)
    const isKnown = [...earlier.seeds, ...(migration.master ? [migration.master] : [])].some(
      (one) => source.knows(one) || servers.some((server) => formatAddress(server) === formatAddress(one)),
    )
    const name = parseSource(source.url).masterName
    const isSame = isKnown && (!name || !earlier.masterName || name === earlier.masterName)
    if (
      migration.phase === 'aborting' ||
      migration.buckets !== formatBuckets(checked.buckets) ||
      !(isSame || replaces)
    ) {
      const hint = 'End it with `kv migrate abort`. If that server has only changed its address, add --replace.'
      throw new KvError('E_MIGRATION', `A migration from ${migration.source} is under way.`, hint)
    }
  }
  if (!scans && checked.hasPsync) return false
  // No cutover follows a copy by SCAN, so this asks what the cutover would.
  const gains = allowsOpen ? [] : checked.findings.filter(({kind}) => kind === 'wider-permissions')
  const warnings = [...(scans ? [] : [ONLY_BY_SCAN]), ...gains.map(({text}) => text)]
  if (warnings.length > 0) await confirm(warnings.join(' '))
  return true
}

async function run(options: StartOptions, checked: Checked, dir: string, scans: boolean): Promise<Migration> {
  const {target, source, onNote} = options
  const {topology, databases} = checked
  const {master} = topology.shards[0]!
  const {migration: before, report} = await target.follow()
  // With the same folder, the lock has shown that the last follower is gone.
  if (isActive(before) && report && report.failure === undefined && before.dir !== dir)
    throw new KvError('E_MIGRATION', `Another follower is running, in ${before.dir}.`, 'Stop it first.')
  if (!isActive(before)) await dropSpools(dir)
  await saveLogin(dir, source.spec)
  const {made, kept, problems} = await carryUsers(target, source, master)
  const settings = isActive(before) ? [] : await carrySettings(target, source, master, databases === 0)
  if (!isActive(before)) settings.push(...(await carryRestrictions(options, master, checked.removed)))
  const own = {
    ...{source: source.url, dir, follower: newId(), master: databases > 0 && !scans ? master : null},
    needsLogin: Object.values(source.spec.login).some((value) => value !== undefined),
  }
  const migration = await target.change((now) => {
    if (now?.follower !== before?.follower || isActive(now) !== isActive(before))
      throw new KvError('E_MIGRATION', 'The migration has changed meanwhile.', 'See `kv migrate status`.')
    if (isActive(now) && !scans) return own
    if (isActive(now) && (now.master !== null || now.fenced.length > 0))
      throw new KvError('E_MIGRATION', 'A migration without --scan is under way.', 'Run `kv migrate abort` first.')
    return {...own, phase: 'copying', databases, buckets: formatBuckets(checked.buckets), fenced: [], isTidy: false}
  })
  onNote(`${isActive(before) ? 'Resuming' : 'Copying'} ${sourceInWords(checked)}.`)
  if (made.length > 0)
    onNote(`Created the users${made.some((name) => isRole({name})) ? ' and roles' : ''} ${made.join(', ')}.`)
  if (kept.length > 0) onNote(`Kept kv's own users ${kept.join(', ')}, whose passwords differ from the old server's.`)
  const indexes = await carryIndexes(target, source, master, databases)
  for (const line of [...problems, ...settings, ...indexes]) onNote(line)
  const following = {...options, topology, migration}
  return scans ? copyByScan(following, checked.masters) : new Follower(following).run()
}
