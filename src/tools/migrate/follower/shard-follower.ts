/**
 * Follows one master of the source. Two loops run side by side: one spools what the master sends, the other applies the
 * spool to kv. Each waits out the failovers on its own side.
 *
 * A snapshot and its stream are an *attempt*. Another one begins when the master cannot go on from the spool's end, as
 * after a failover that lost writes.
 */
import {EventEmitter, once} from 'node:events'
import {setTimeout as sleep} from 'node:timers/promises'
import {formatAddress, type Address} from '../../../base/address.ts'
import {KvError} from '../../../errors.ts'
import {BucketSender, MarkLost} from '../bucket-sender.ts'
import {isPassing, newId, type Target} from '../target.ts'
import {ReplicaLink} from './replica-link.ts'
import {refuseShrunk} from './shrunk-source.ts'
import {loadSnapshot} from './snapshot-load.ts'
import {NeedsSnapshot} from './needs-snapshot.ts'
import {StreamReplay, markAt} from './stream-replay.ts'
import type {ShardReport, SourceLogin} from '../../../protocol/migration.ts'
import type {Shard} from '../source.ts'
import type {Checkpoint, Spool} from './spool.ts'
import {SKIPPED_INDEXES} from '../../../rdb/skip.ts'
import {LEVEL_10} from '../../../base/feature-level.ts'

const RECONNECT_MS = 200
/** After a read of this size the next one waits a moment: each costs a sync, and a request to kv. */
const BUSY_BYTES = 4 * 1024
const GATHER_MS = 10
/** A new snapshot waits at most this long for the old stream to be applied. */
const LAST_WRITES_MS = 10_000
const ACK_MS = 1_000
/**
 * The size of one round. A node runs a database's commands in one go, while a cluster's are spread over many buckets.
 */
const DATABASE_ROUND_BYTES = 128 * 1024
const CLUSTER_ROUND_BYTES = 1024 * 1024
/** The spool keeps applied commands for one to two times this interval: far more than `--fsync everysec` can lose. */
const CHECKPOINT_MS = 15_000

export interface ShardOwner {
  readonly target: Target
  readonly id: string
  readonly login: SourceLogin
  /** As in `Migration`. */
  readonly databases: number
  /** The operator allows a snapshot to replace a much larger copy. */
  readonly replaces: boolean
  /**
   * The offset up to which this master's stream may be applied, and the token of the cutover or verification that wants
   * the marks checked ('' if none does).
   */
  orderFor(slots: string): {readonly limit: number; readonly check: string}
  /** Resolves when the cluster has agreed on `copying`, so that no cutover takes half of a snapshot. */
  untilCopying(signal: AbortSignal): Promise<void>
  setTags(tags: readonly number[]): Promise<void>
  dropSubscribers(): Promise<void>
  changeScripts(shard: ShardFollower, args: Buffer[]): Promise<void>
  tell(line: string): void
}

export class ShardFollower {
  readonly slots: string
  master: Address
  readonly #owner: ShardOwner
  readonly #spool: Spool
  readonly #buckets: readonly number[]
  readonly #wakes = new EventEmitter()
  #link: ReplicaLink | null = null
  #progress: Pick<ShardReport, 'step' | 'done' | 'total'> = {step: 'connecting', done: 0, total: 0}
  #applied = 0
  #incomplete = 0
  #checked = ''
  /** --replace covers only the snapshot with which this run begins. */
  #mayShrink: boolean
  readonly #problems = {source: '', kv: ''}

  constructor(owner: ShardOwner, {slots, master}: Shard, buckets: readonly number[], spool: Spool) {
    this.#owner = owner
    this.slots = slots
    this.master = master
    this.#buckets = buckets
    this.#spool = spool
    this.#mayShrink = owner.replaces && !spool.state?.checkpoint
  }

  get report(): ShardReport {
    const {state, end} = this.#spool
    return {
      ...this.#progress,
      slots: this.slots,
      replicationId: state?.replicationId ?? '',
      received: end,
      applied: this.#applied,
      incomplete: this.#incomplete,
      checked: this.#checked,
      problem: this.#problems.kv || this.#problems.source,
    }
  }

  /** Switches to this master. Returns false if it is the current one. */
  moveTo(master: Address): boolean {
    if (formatAddress(master) === formatAddress(this.master)) return false
    this.master = master
    this.#link?.close()
    return true
  }

  /** Wakes the applying loop: the spool has grown, or the result of `orderFor` may have changed. */
  wake(): void {
    this.#wakes.emit('wake')
  }

  /** Ends only with an error: the signal's reason, or one that is not temporary. */
  async run(signal: AbortSignal): Promise<never> {
    try {
      for (;;) {
        if (this.#spool.state === null) await this.#takeSnapshot(signal)
        const error = await this.#follow(signal)
        signal.throwIfAborted()
        if (error instanceof KvError && /^E_(MIGRATION|UNSUPPORTED|REDIS_FILE|REFUSED)$/.test(error.code))
          await this.#spool.discard()
        if (!(error instanceof NeedsSnapshot)) throw error
        this.#owner.tell(`Copying ${formatAddress(this.master)} again, because ${error.message}.`)
        if (!this.#link?.hasSnapshot) this.#disconnect()
        await this.#spool.discard()
      }
    } finally {
      this.#disconnect()
      await this.#spool.close()
    }
  }

  /** Returns the error of the loop that ends first, when both have ended. */
  async #follow(outer: AbortSignal): Promise<unknown> {
    const attempt = new AbortController()
    const signal = AbortSignal.any([outer, attempt.signal])
    const loops = [this.#receive(signal, outer), this.#apply(signal)]
    const error = await Promise.race(loops).catch((thrown: unknown) => thrown)
    attempt.abort()
    if (!this.#link?.hasSnapshot) this.#disconnect()
    await Promise.allSettled(loops)
    return error
  }

  #disconnect(): void {
    this.#link?.close()
    this.#link = null
  }

  /** Runs `work` on a link to the master. After a temporary error it reconnects and runs `work` again. */
  async #linked(signals: {loop: AbortSignal; link: AbortSignal}, work: (link: ReplicaLink) => Promise<void>) {
    for (;;) {
      signals.loop.throwIfAborted()
      try {
        const [{state, end}, address] = [this.#spool, this.master]
        const from = state && {replicationId: state.replicationId, offset: end}
        this.#link ??= await ReplicaLink.open({address, login: this.#owner.login, from, signal: signals.link})
        signals.loop.throwIfAborted()
        if (formatAddress(this.#link.address) !== formatAddress(this.master)) this.#link.close()
        this.#problems.source = ''
        return await work(this.#link)
      } catch (error) {
        signals.loop.throwIfAborted()
        if (!isPassing(error)) throw error
        this.#problems.source = error.message
        this.#disconnect()
        await sleep(RECONNECT_MS)
      }
    }
  }

  async #takeSnapshot(signal: AbortSignal): Promise<void> {
    this.#applied = 0
    this.#progress = {step: 'receiving', done: 0, total: 0}
    await this.#linked({loop: signal, link: signal}, async (link) => {
      const tell = (done: number, total: number): void => void (this.#progress = {step: 'receiving', done, total})
      await link.saveSnapshot(this.#spool.snapshotPath, tell)
      link.hasSnapshot = false
      // The source's version is known only once the snapshot is read, so record arrival times until then.
      const rest = {attempt: newId(), slots: this.slots, checkpoint: null, hasRelativeTimes: true}
      await this.#spool.begin({...link.position, ...rest})
    })
  }

  #receive(loop: AbortSignal, outer: AbortSignal): Promise<void> {
    const spool = this.#spool
    return this.#linked({loop, link: outer}, async (link) => {
      if (link.hasSnapshot) {
        await this.#untilApplied(loop)
        throw new NeedsSnapshot("it cannot resume from the follower's offset")
      }
      const {replicationId} = link.position
      if (replicationId !== spool.state!.replicationId) await spool.update({replicationId})
      link.acknowledge(spool.end)
      using _acks = setInterval(() => link.acknowledge(spool.end), ACK_MS)
      for (;;) {
        const chunks = await link.read()
        const gathering = chunks.some(({length}) => length >= BUSY_BYTES) ? sleep(GATHER_MS) : null
        await spool.append(chunks)
        link.acknowledge(spool.end)
        this.wake()
        await gathering
      }
    })
  }

  /** The source may have lost its data, and the spool then has the only copy of its last writes. */
  async #untilApplied(signal: AbortSignal): Promise<void> {
    const endMs = performance.now() + LAST_WRITES_MS
    while (this.#applied + this.#incomplete < this.#spool.end && performance.now() < endMs)
      await sleep(GATHER_MS, undefined, {signal})
  }

  async #apply(signal: AbortSignal): Promise<never> {
    const {target, id} = this.#owner
    for (;;) {
      const sender = new BucketSender({
        target,
        follower: id,
        signal,
        onProblem: (problem) => (this.#problems.kv = problem),
      })
      try {
        if (this.#spool.state!.checkpoint === null) await this.#load(sender, signal)
        else for (const [bucket, mark] of await sender.readMarks(this.#buckets)) sender.marks.set(bucket, mark)
        await this.#replay(sender, signal)
      } catch (error) {
        await sender.drain().catch(() => undefined)
        this.#applied = 0
        this.#checked = ''
        if (isPassing(error)) await sleep(RECONNECT_MS, undefined, {signal})
        else if (error instanceof MarkLost) this.#owner.tell('kv has lost changes. Sending them again.')
        else throw error
      }
    }
  }

  async #load(sender: BucketSender, signal: AbortSignal): Promise<void> {
    const [owner, spool, state] = [this.#owner, this.#spool, this.#spool.state!]
    const {target, databases} = owner
    const onProgress = (done: number, total: number): void => void (this.#progress = {step: 'loading', done, total})
    onProgress(0, 0)
    const beforeClear = async (keys: number): Promise<void> => {
      if (!this.#mayShrink) await refuseShrunk(target, this.#buckets, keys)
      await owner.untilCopying(signal)
    }
    const {databaseTags: tags = [], spread} = await target.refresh()
    const where = {target, sender, buckets: this.#buckets, databases, tags, spread, mark: markAt(state, state.offset)}
    const {libraries, aux, notes} = await loadSnapshot({
      ...where,
      path: spool.snapshotPath,
      signal,
      onProgress,
      beforeClear,
    })
    for (const source of libraries)
      await owner.changeScripts(this, [Buffer.from('FUNCTION'), Buffer.from('LOAD'), source])
    for (const note of notes) if (note !== SKIPPED_INDEXES) owner.tell(note)
    this.#mayShrink = false
    await spool.update({
      checkpoint: {offset: state.offset, db: Math.max(0, Number(aux.get('repl-stream-db') ?? 0)), tags, changed: []},
      hasRelativeTimes: Number.parseInt(aux.get('redis-ver') ?? '') < 7,
    })
  }

  async #replay(sender: BucketSender, signal: AbortSignal): Promise<never> {
    const [owner, spool, state] = [this.#owner, this.#spool, this.#spool.state!]
    const {databases} = owner
    const {spread, level = 0} = owner.target.state
    const isAtLevel10 = level >= LEVEL_10
    const hooks = {
      setTags: (tags: readonly number[]) => owner.setTags(tags),
      dropSubscribers: () => owner.dropSubscribers(),
      changeScripts: (args: Buffer[]) => owner.changeScripts(this, args),
      onApplied: (offset: number, incomplete: number) => {
        this.#applied = offset
        this.#incomplete = incomplete
      },
    }
    const replay = new StreamReplay(
      {sender, buckets: this.#buckets, databases, spread, state, isAtLevel10, ...hooks},
      spool.end,
    )
    const roundBytes = databases === 0 || spread ? CLUSTER_ROUND_BYTES : DATABASE_ROUND_BYTES
    let next: {readonly checkpoint: Checkpoint; readonly at: number} = {
      checkpoint: state.checkpoint!,
      at: performance.now(),
    }
    hooks.onApplied(replay.readEnd, 0)
    this.#progress = {step: 'streaming', done: 0, total: 0}
    for (;;) {
      signal.throwIfAborted()
      const {limit, check} = owner.orderFor(this.slots)
      const end = Math.min(spool.end, limit, replay.readEnd + roundBytes)
      if (check !== this.#checked) await this.#checkMarks(sender, check)
      else if (performance.now() - next.at > CHECKPOINT_MS) {
        await sender.drain()
        await spool.update({checkpoint: next.checkpoint})
        next = {checkpoint: replay.checkpoint, at: performance.now()}
      } else if (end > replay.readEnd) {
        const {bytes, time} = await spool.read(replay.readEnd, end)
        await replay.take(bytes, time)
      } else await Promise.all([once(this.#wakes, 'wake', {signal}), sender.drain()])
    }
  }

  /**
   * Compares the marks in kv with the expected ones. A bucket that gets no commands would otherwise never show a loss.
   */
  async #checkMarks(sender: BucketSender, token: string): Promise<void> {
    await sender.drain()
    for (const [bucket, mark] of await sender.readMarks(token === '' ? [] : this.#buckets))
      if (sender.marks.get(bucket) !== mark) throw new MarkLost()
    this.#checked = token
  }
}
