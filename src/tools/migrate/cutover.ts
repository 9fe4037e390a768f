/**
 * `kv migrate cutover`:
 *
 *   1  agree on `holding`; every node stops passing requests, and receives the replies to those already passed
 *   2  fence the source
 *   3  read its offsets, once, since expiry keeps moving them; wait until kv has applied that much
 *   4  agree on `done`; the requests that have waited run on kv
 *   5  save the fence, disconnect the source's clients, delete the marks
 *
 * Whatever goes wrong before step 4, it gives up and lifts the fence. Each step may be repeated, so a cutover that was
 * killed can be run again.
 */
import {setTimeout as sleep} from 'node:timers/promises'
import {formatAddress} from '../../base/address.ts'
import {parseBuckets} from '../../base/bucket-ranges.ts'
import {KvError} from '../../errors.ts'
import {pollUntil} from '../cluster/wait.ts'
import {isActive, isHeld, type Fenced, type FollowerReport, type Migration} from '../../protocol/migration.ts'
import {counted, formatBytes} from '../text/units.ts'
import {findGains, removedCommands} from './access-gains.ts'
import {carryUsers} from './carry-over.ts'
import {giveUpCutover, liftCommand, planFence, raiseFence, saveFence} from './fence.ts'
import {slotHasMoved} from './follower/snapshot-load.ts'
import {impatientSender} from './bucket-sender.ts'
import {clientsInWords, directClients, hasOpenSlots, surveyMaster, type DirectClient} from './survey.ts'
import {isPassing, newId, type Target} from './target.ts'
import type {Shard, Source} from './source.ts'
import {carryIndexes} from './indexes.ts'

const POLL_MS = 3
const MEMBERS_MS = 100
/**
 * Requests are held only when the follower has applied its backlog within this time, or within a tenth of the longest
 * pause.
 */
const LAG_MS = 300
export const CATCH_UP_MS = 60_000

export interface CutoverOptions {
  readonly target: Target
  readonly source: Source
  readonly migration: Migration
  readonly fences: boolean
  /** The cutover gives up after holding requests for this long. */
  readonly maxPauseMs: number
  readonly signal: AbortSignal
  /** Asked before anything changes. Errors: E_REFUSED. */
  readonly confirm: (text: string) => Promise<void>
}

export interface CutoverResult {
  /**
   * The time from the first request that may have waited until all nodes serve. Null if an earlier run did the cutover.
   */
  readonly pauseMs: number | null
  readonly fenced: readonly Fenced[]
  readonly disconnected: number
  readonly notes: readonly string[]
}

/**
 * Errors: E_MIGRATION, E_REFUSED, E_TIMEOUT, E_INTERRUPTED, those of the connections. Each says whether the source is
 * still fenced.
 */
export async function cutOver(options: CutoverOptions): Promise<CutoverResult> {
  const {target, source, migration} = options
  if (migration.phase === 'done') return {...(await tidy(options, migration)), pauseMs: null}
  const {shards, fenced} = await prepare(options).catch((error: unknown) => giveUp(options, migration, error))
  const notes = await carryUsers(target, source, shards[0]!.master).then(({problems}) => problems)
  notes.push(...(await carryIndexes(target, source, shards[0]!.master, (await target.activeMigration()).databases)))
  const [beganMs, hold] = [performance.now(), {id: newId(), ms: options.maxPauseMs}]
  let done: Migration
  try {
    await target.change((now) => {
      if (now?.phase !== 'following' && now?.phase !== 'holding') throw notReady(now)
      // Another cutover may have fenced the servers since their settings were read.
      if (now.hold?.id !== migration.hold?.id) throw new KvError('E_MIGRATION', 'Another cutover is under way.')
      return {phase: 'holding', hold, fenced}
    })
    const until = waiter(options, beganMs + hold.ms)
    await untilHeld(target, hold.id, until)
    if (options.fences) await raiseFence(source, shards, fenced)
    await untilApplied(options, shards, hold.id, until)
    done = await target.change((now) => (now?.phase === 'holding' && now.hold!.id === hold.id ? {phase: 'done'} : null))
    if (done.phase !== 'done') throw new KvError('E_MIGRATION', 'Another command has ended this cutover.')
  } catch (error) {
    done = await giveUp(options, {...migration, phase: 'holding', hold, fenced}, error).catch(unlessDone)
  }
  const pauseMs = Math.round(performance.now() - beganMs)
  const tidied = await tidy(options, done)
  return {...tidied, pauseMs, notes: [...notes, ...tidied.notes]}
}

/** The cluster had agreed on `done` after all. */
class AlreadyDone extends KvError {
  readonly migration: Migration

  constructor(migration: Migration) {
    super('E_MIGRATION', 'Another cutover has taken over meanwhile.', 'See `kv migrate status`.')
    this.migration = migration
  }
}

function unlessDone(error: unknown): Migration {
  if (error instanceof AlreadyDone) return error.migration
  throw error
}

/** Gives up the cutover and throws the error, extended with the state in which the source is left. */
async function giveUp({target, source}: CutoverOptions, tried: Migration, error: unknown): Promise<never> {
  if (!isHeld(tried) && tried.fenced.length === 0) throw error
  const after = await giveUpCutover(target, source, tried).catch(() => null)
  if (after?.phase === 'done') throw new AlreadyDone(after)
  const {code, message, hint} = error instanceof KvError ? error : new KvError('E_INTERNAL', String(error))
  const why = message.replace(/\.?$/, '.').replace(' Nothing was changed.', '')
  if (after === null) {
    const text = `${why} It is unknown whether kv has taken over, so the old server may still be fenced.`
    const ways = 'When `kv migrate status` answers, run `kv migrate cutover` or `kv migrate abort`.'
    const byHand = tried.fenced.map(liftCommand).join('; ')
    throw new KvError(code, text, byHand === '' ? ways : `${ways} If kv is gone for good: ${byHand}`)
  }
  if (after.fenced.length === 0)
    throw new KvError(
      code,
      `${why} The cutover was given up, and the old server takes writes.`,
      hint ?? 'Run it again.',
    )
  const cure = `Run \`kv migrate cutover\` or \`kv migrate abort\`, or lift it by hand: ${after.fenced.map(liftCommand).join('; ')}`
  throw new KvError(code, `${why} The cutover was given up, but some servers may still be fenced.`, cure)
}

function notReady(migration: Migration | null): KvError {
  const text = `The migration is not ready for a cutover: it is ${migration?.phase ?? 'gone'}.`
  return new KvError('E_MIGRATION', text, 'Wait with `kv migrate status --wait`.')
}

async function prepare(options: CutoverOptions): Promise<{shards: readonly Shard[]; fenced: Fenced[]}> {
  const {target, source, fences, confirm} = options
  let {migration} = options
  if (migration.phase === 'lifting') migration = await giveUpCutover(target, source, migration)
  if (migration.phase !== 'following' && migration.phase !== 'holding') throw notReady(migration)
  const {kind, shards} = await source.topology().catch(ifDead)
  if (kind === 'cluster' && (await hasOpenSlots(source, shards))) throw slotHasMoved()
  const fenced = fences ? await planFence(source, shards, migration.fenced).catch(ifDead) : [...migration.fenced]
  await runningFollower(target)
  const clients = migration.phase === 'holding' ? [] : await directClients(source, shards)
  const warnings = migration.phase === 'holding' ? [] : await gainWarnings(options, shards[0]!)
  if (clients === null || clients.length > 0) warnings.push(directWarning(clients, fences))
  if (migration.phase !== 'holding') warnings.push(...(await crossingWarnings(target)))
  if (warnings.length > 0) await confirm(warnings.join(' '))
  await untilCaughtUp(options)
  return {shards, fenced}
}

/** Warns of the requests that nodes have forwarded to the old server, and would refuse themselves. */
async function crossingWarnings(target: Target): Promise<string[]> {
  if (!target.state.spread) return []
  const states = await target.askAll('STATE')
  const seen = states.flatMap((one) => one?.crossing ?? [])
  if (seen.length === 0) return []
  const examples = [...new Set(seen.map(({last}) => last.replace(/^\S+/, (name) => name.toUpperCase())))].join('; ')
  return [
    `The old server has run requests that the spread database will refuse: ${examples}. Its limits are in docs/databases.md.`,
  ]
}

function ifDead(error: unknown): never {
  if (!isPassing(error)) throw error
  throw new KvError(
    error.code,
    error.message,
    'If the old server is gone for good, run `kv migrate cutover --use-copy`.',
  )
}

/** Users and settings may have changed on either side since the start. */
export async function gainWarnings({target, source}: CutoverOptions, shard: Shard): Promise<string[]> {
  const {master} = shard
  const removed = await removedCommands(source, master, (await surveyMaster(source, shard)).major)
  const gains = await findGains({target, source, master}, removed, false)
  return gains.map(({text, hint}) => `${text} ${hint}`)
}

/**
 * Waits until the follower's lag is small. Lag is measured in time, because the same number of bytes may be a few large
 * values or many slow commands.
 */
async function untilCaughtUp(options: CutoverOptions): Promise<void> {
  const until = waiter(options, performance.now() + CATCH_UP_MS)
  let {shards} = await runningFollower(options.target)
  const why = (): string =>
    `the follower is ${formatBytes(shards.reduce((sum, {received, applied}) => sum + received - applied, 0))} behind`
  for (let tookMs = Infinity; tookMs > Math.max(LAG_MS, options.maxPauseMs / 10);) {
    const [goals, beganMs] = [shards, performance.now()]
    await until(why, async () => {
      ;({shards} = await runningFollower(options.target))
      return shards.every(({applied, received}, i) => applied >= Math.min(received, goals[i]?.received ?? 0))
    })
    tookMs = performance.now() - beganMs
  }
}

function directWarning(clients: readonly DirectClient[] | null, fences: boolean): string {
  const who =
    clients === null
      ? 'The old server does not list its clients, and some may still use it directly.'
      : `The old server still has ${counted(clients.length, 'direct client')}: ${clientsInWords(clients)}.`
  return `${who} ${fences ? 'Their writes will fail from now on.' : 'Without a fence, their writes will be lost.'}`
}

/** Errors: E_MIGRATION. */
export async function runningFollower(target: Target): Promise<FollowerReport> {
  const {migration, report} = await target.follow()
  if (!isActive(migration)) throw notReady(migration)
  const heard = report ?? (await target.askAll('STATE')).find((state) => state?.report)?.report
  if (heard && heard.failure === undefined) return heard
  const text = `The follower is not running.${heard?.failure ? ` ${heard.failure}` : ''}`
  throw new KvError('E_MIGRATION', text, `Run \`kv migrate start ${migration.source}\` again.`)
}

type Until = (why: () => string, isOver: () => Promise<boolean>) => Promise<void>

export function waiter({signal}: CutoverOptions, endMs: number): Until {
  return async (why, isOver) => {
    const timeoutMs = Math.max(0, endMs - performance.now())
    // A node that hangs must not keep the clients waiting beyond the deadline.
    const read = (): Promise<boolean> =>
      Promise.race([isOver(), sleep(Math.max(0, endMs - performance.now()), false, {ref: false})])
    if (!(await pollUntil(read, Boolean, {timeoutMs, pauseMs: () => POLL_MS, signal})))
      throw new KvError('E_TIMEOUT', `Not done in time: ${why()}.`)
  }
}

/**
 * Waits until every node holds its requests. A silent node is waited for until it is down: then its lease is over, and
 * it forwards nothing.
 */
async function untilHeld(target: Target, holdId: string, until: Until): Promise<void> {
  let [late, refreshedMs] = [[] as string[], Number.NEGATIVE_INFINITY]
  const confirmed = new Set<string>()
  await until(
    () => `${late.join(', ') || 'the nodes'} did not confirm that the old server has answered all requests`,
    async () => {
      if (performance.now() - refreshedMs > MEMBERS_MS) {
        await target.refresh()
        refreshedMs = performance.now()
      }
      const {nodes} = target
      const asked = nodes.filter((node) => !confirmed.has(formatAddress(node)))
      for (const [i, state] of (await Promise.all(asked.map((node) => target.ask(node, 'STATE')))).entries())
        if (state?.migration?.hold?.id === holdId && state.passing.waiting === 0)
          confirmed.add(formatAddress(asked[i]!))
      late = nodes.map((node) => formatAddress(node)).filter((name) => !confirmed.has(name))
      return late.length === 0
    },
  )
}

async function untilApplied(options: CutoverOptions, shards: readonly Shard[], holdId: string, until: Until) {
  const {target, source} = options
  const goals = await Promise.all(
    shards.map(async ({master, slots}) => {
      const info = await source.info(master, 'replication')
      if (info.get('role') !== 'master') throw new KvError('E_MIGRATION', 'The old server has just failed over.')
      return {slots, id: info.get('master_replid'), offset: Number(info.get('master_repl_offset'))}
    }),
  )
  await until(
    () => 'the follower has not applied the last writes',
    async () => {
      const report = await runningFollower(target)
      return goals.every(({slots, id, offset}) => {
        const shard = report.shards.find((one) => one.slots === slots)
        if (shard === undefined) throw slotHasMoved()
        return (
          shard.step === 'streaming' &&
          shard.replicationId === id &&
          shard.applied >= offset &&
          shard.checked === holdId
        )
      })
    },
  )
}

/** Runs step 5, after kv has taken over. `source` is null if the old server is dead. */
export async function tidy(
  {target, source}: {readonly target: Target; readonly source: Source | null},
  migration: Migration,
): Promise<Omit<CutoverResult, 'pauseMs'>> {
  const {fenced, isTidy} = migration
  const untouched = {fenced, disconnected: 0, notes: []}
  if (isTidy) return untouched
  const shut = source && (await shutOut(source, fenced))
  await removeMarks(target, migration)
  await target.change((now) => (now?.token === migration.token ? {isTidy: true} : null))
  return {...untouched, ...shut}
}

/** Saves the fence, and disconnects the source's clients. */
async function shutOut(source: Source, fenced: readonly Fenced[]): Promise<{disconnected: number; notes: string[]}> {
  const notes: string[] = []
  let disconnected = 0
  const unsaved = (await saveFence(source, fenced)).map((server) => formatAddress(server))
  if (unsaved.length > 0)
    notes.push(
      `CONFIG REWRITE failed on ${unsaved.join(', ')}. After a restart it takes writes again, so stop it soon.`,
    )
  try {
    for (const {master, replicas} of (await source.topology()).shards)
      for (const server of [master, ...replicas])
        for (const type of ['normal', 'pubsub'])
          disconnected += Number(await source.call(server, ['CLIENT', 'KILL', 'TYPE', type]))
  } catch (error) {
    if (!(error instanceof KvError)) throw error
    notes.push(`Clients of the old server may still read old values there. ${error.message}`)
  }
  return {disconnected, notes}
}

/** Deletes the buckets' marks, after the migration has ended. */
export async function removeMarks(target: Target, {buckets}: Migration): Promise<void> {
  await impatientSender({target, follower: ''}).readMarks(parseBuckets(buckets)!)
}
