/**
 * The process of `kv migrate start`, once the cluster has agreed that it is the follower. It runs one `ShardFollower`
 * for each master, and beside them:
 *
 *   the heartbeat   sends each node the report and the source's login, and learns of cutovers and verifications
 *   the watch       asks the source for its current masters
 *   the upkeep      keeps the migration's phase and master current, and gives up a cutover whose command died
 */
import {setMaxListeners} from 'node:events'
import {join} from 'node:path'
import {setTimeout as sleep} from 'node:timers/promises'
import {formatAddress} from '../../../base/address.ts'
import {parseBuckets} from '../../../base/bucket-ranges.ts'
import {ReplyError} from '../../../client/errors.ts'
import {KvError} from '../../../errors.ts'
import {
  isActive,
  isHeld,
  withSubscribersDropped,
  type FollowState,
  type FollowerReport,
  type Migration,
} from '../../../protocol/migration.ts'
import {giveUpCutover} from '../fence.ts'
import {isPassing, type Target} from '../target.ts'
import {ShardFollower, type ShardOwner} from './shard-follower.ts'
import {slotHasMoved} from './snapshot-load.ts'
import {Spool} from './spool.ts'
import type {Source, Topology} from '../source.ts'

const HEARTBEAT_MS = 100
/** The heartbeat's interval while a cutover holds requests and waits for the follower's report. */
const QUICK_HEARTBEAT_MS = 10
const WATCH_MS = 250
const MEMBERS_MS = 1_000
/** If a cutover holds requests this much longer than it announced, its command is assumed to have died. */
const CUTOVER_GRACE_MS = 5_000
/** With less than this left to apply, the copy counts as complete. */
const CAUGHT_UP_BYTES = 1024 * 1024

export interface FollowerOptions {
  readonly target: Target
  readonly source: Source
  readonly topology: Topology
  /** The migration as the cluster agreed on it, naming this follower. */
  readonly migration: Migration
  readonly replaces: boolean
  readonly signal: AbortSignal
  readonly onReport: (report: FollowerReport, migration: Migration) => void
  readonly onNote: (line: string) => void
}

export const SHARD_FOLDER = /^master-\d+$/

export class Follower implements ShardOwner {
  readonly target: Target
  readonly id: string
  readonly databases: number
  readonly #options: FollowerOptions
  readonly #shards: ShardFollower[] = []
  readonly #end = new AbortController()
  /** The last reply of each node, and the nodes that owe one. */
  readonly #heard = new Map<string, FollowState>()
  readonly #asked = new Set<string>()
  #migration: Migration
  /** When the follower learned of this revision of the migration, in monotonic ms. */
  #heardAt = performance.now()

  constructor(options: FollowerOptions) {
    this.#options = options
    this.target = options.target
    this.#migration = options.migration
    this.id = options.migration.follower
    this.databases = options.migration.databases
  }

  get replaces(): boolean {
    return this.#options.replaces
  }

  get login(): ShardOwner['login'] {
    return this.#options.source.spec.login
  }

  get #report(): FollowerReport {
    return {follower: this.id, shards: this.#shards.map(({report}) => report)}
  }

  /**
   * Follows the source until the migration ends or gets another follower, and returns it. Errors: any that is not
   * temporary; the signal's reason.
   */
  async run(): Promise<Migration> {
    const {topology, migration} = this.#options
    for (const shard of topology.shards) {
      const buckets = parseBuckets(shard.slots || migration.buckets)!
      const spool = await Spool.open(join(migration.dir, `master-${shard.slots === '' ? 0 : buckets[0]}`), shard.slots)
      this.#shards.push(new ShardFollower(this, shard, buckets, spool))
    }
    const signal = AbortSignal.any([this.#options.signal, this.#end.signal])
    setMaxListeners(0, signal)
    const loops = [
      ...this.#shards.map((shard) => shard.run(signal)),
      repeat(signal, () => (this.#isAwaited ? QUICK_HEARTBEAT_MS : HEARTBEAT_MS), this.#beat),
      repeat(signal, () => WATCH_MS, this.#watchSource),
      repeat(signal, () => MEMBERS_MS, this.#findNodes),
      repeat(signal, () => HEARTBEAT_MS, this.#keepUp),
    ]
    const error = await Promise.race(loops).catch((thrown: unknown) => thrown)
    const hasEnded = this.#end.signal.aborted
    this.#end.abort()
    await Promise.allSettled(loops)
    if (hasEnded) return this.#migration
    const failure = this.#options.signal.aborted ? 'It was stopped.' : (error as Error).message
    await this.target.askAll('REPORT', JSON.stringify({...this.#report, failure}), JSON.stringify(this.login))
    throw error
  }

  get #isAwaited(): boolean {
    return this.#migration.phase === 'holding'
  }

  /** Sends the report to all nodes without waiting, so that a node that hangs delays no other. */
  readonly #beat = (): void => {
    const report = this.#report
    const args = ['REPORT', JSON.stringify(report), JSON.stringify(this.login)]
    const nodes = new Map(this.target.nodes.map((node) => [formatAddress(node), node]))
    for (const name of this.#heard.keys()) if (!nodes.has(name)) this.#heard.delete(name)
    for (const [name, node] of nodes) {
      if (this.#asked.has(name)) continue
      this.#asked.add(name)
      void this.target.ask(node, ...args).then((state) => this.#hear(name, state))
    }
    this.#options.onReport(report, this.#migration)
  }

  #hear(node: string, state: FollowState | null): void {
    this.#asked.delete(node)
    if (state === null) return void this.#heard.delete(node)
    this.#heard.set(node, state)
    this.#adopt(state.migration)
    for (const shard of this.#shards) shard.wake()
  }

  #adopt(migration: Migration | null): void {
    if (migration === null || migration.revision <= this.#migration.revision) return
    this.#migration = migration
    this.#heardAt = performance.now()
    if (!isActive(migration) || migration.follower !== this.id) this.#end.abort()
  }

  /** Changes nothing once the migration has another follower. */
  async #change(plan: (migration: Migration) => Partial<Migration> | null, tags?: readonly number[]): Promise<void> {
    const isOurs = (now: Migration | null): now is Migration => isActive(now) && now.follower === this.id
    this.#adopt(await this.target.change((now) => (isOurs(now) ? plan(now) : null), tags))
  }

  readonly #findNodes = async (): Promise<void> => void (await this.target.refresh())

  readonly #watchSource = async (): Promise<void> => {
    // While no sentinel or node answers, keep the known masters.
    const topology = await this.#options.source.topology().catch(() => null)
    if (topology === null) return
    for (const shard of this.#shards) {
      const now = topology.shards.find(({slots}) => slots === shard.slots)
      if (now === undefined) throw slotHasMoved()
      if (shard.moveTo(now.master)) this.tell(`The old server has failed over to ${formatAddress(now.master)}.`)
    }
  }

  readonly #keepUp = async (): Promise<void> => {
    const migration = this.#migration
    if (isHeld(migration) && performance.now() - this.#heardAt > migration.hold!.ms + CUTOVER_GRACE_MS) {
      this.tell('A cutover has not finished in its time. Giving it up, so that the old server takes writes again.')
      this.#adopt(await giveUpCutover(this.target, this.#options.source, migration))
    } else if (this.#due(migration) !== null) await this.#change((now) => this.#due(now))
  }

  /** The update that the migration needs, or null if it is current. */
  #due({phase, master}: Migration): Partial<Migration> | null {
    const {shards} = this.#report
    const now = this.#shards[0]!.master
    if (master !== null && formatAddress(master) !== formatAddress(now)) return {master: now}
    const isCurrent = shards.every((one) => one.step === 'streaming' && one.received - one.applied < CAUGHT_UP_BYTES)
    return phase === 'copying' && isCurrent ? {phase: 'following'} : null
  }

  orderFor(slots: string): {readonly limit: number; readonly check: string} {
    const {phase, hold} = this.#migration
    if (phase === 'holding') return {limit: Infinity, check: hold!.id}
    const limit = [...this.#heard.values()].find((state) => state.limit?.slots === slots)?.limit
    return {limit: limit?.offset ?? Infinity, check: limit?.token ?? ''}
  }

  async untilCopying(signal: AbortSignal): Promise<void> {
    // Always propose a change: it also invalidates an earlier change to `following` that may still be in flight.
    for (let isAgreed = false; !isAgreed; isAgreed = this.#migration.phase === 'copying') {
      signal.throwIfAborted()
      if (isHeld(this.#migration)) await sleep(HEARTBEAT_MS)
      else await this.#change((now) => (isHeld(now) ? null : {phase: 'copying', ...withSubscribersDropped(now)}))
    }
  }

  dropSubscribers(): Promise<void> {
    return this.#change(withSubscribersDropped)
  }

  setTags(tags: readonly number[]): Promise<void> {
    return this.#change(() => ({}), tags)
  }

  /**
   * Forwards FUNCTION and SCRIPT to kv, in idempotent forms. All masters of a cluster have the same libraries, so only
   * the first counts.
   */
  async changeScripts(shard: ShardFollower, args: Buffer[]): Promise<void> {
    const [name, step] = args.slice(0, 2).map((arg) => arg.toString().toUpperCase())
    if (shard !== this.#shards[0] || (name === 'SCRIPT' && step !== 'LOAD')) return
    let request: (string | Buffer)[] = args
    if (name === 'FUNCTION' && step === 'LOAD') request = [name, step, 'REPLACE', args.at(-1)!]
    if (step === 'RESTORE' && !/^flush$/i.test(String(args[3]))) request = [...args.slice(0, 3), 'REPLACE']
    await this.target.link.call(request).catch((error: unknown) => {
      if (!(error instanceof ReplyError) || isPassing(error)) throw error
      if (step === 'DELETE') return
      const text = `kv refuses ${name} ${step} of the old server: ${(error as Error).message}`
      throw new KvError('E_MIGRATION', text, 'Change or delete that library there, and run `kv migrate start` again.')
    })
  }

  tell(line: string): void {
    this.#options.onNote(line)
  }
}

async function repeat(signal: AbortSignal, pauseMs: () => number, work: () => Promise<void> | void): Promise<never> {
  for (;;) {
    try {
      await work()
    } catch (error) {
      if (!isPassing(error)) throw error
    }
    await sleep(pauseMs(), undefined, {signal})
  }
}
