/**
 * The cluster, as `kv restore` talks to it (core/commands/internal/restore/). Every request may be sent again, so each
 * one outlasts a failover.
 */
import {tagBucket} from '../../base/database-tag.ts'
import {SPREAD_TAG} from '../../base/spread.ts'
import {ReplyError} from '../../client/errors.ts'
import {replyText, type Reply} from '../../client/protocol/reply.ts'
import {ReplayTarget} from '../replay/target.ts'
import {argumentsOf, sendAll} from '../cluster/bulk-writer.ts'
import {KvError} from '../../errors.ts'
import {keyOfBucket} from '../../protocol/migration.ts'
import type {Restore, RestoreOutlook} from '../../protocol/restore.ts'
import {retry} from '../cluster/retry.ts'
import {isPassing, newId} from '../migrate/target.ts'
import {spreadKeyCount} from '../cluster/target-room.ts'
import type {UndoStep} from '../../protocol/undo.ts'
import type {RecordedCatalog} from '../../record/catalog.ts'
import type {ClusterState} from '../cluster/cluster-state.ts'
import type {ClusterLink} from '../cluster/cluster-link.ts'
import type {StoredIndex} from '../../base/search/stored-index.ts'

const RETRY_MS = 100

export interface TargetOptions {
  readonly link: ClusterLink
  /** How long the cluster may fail to answer. */
  readonly timeoutMs: number
  readonly signal: AbortSignal
}

/** The methods throw E_REPLY, E_INTERRUPTED, and connection errors that outlast the retries. */
export class RestoreTarget {
  /** The cluster's state when the command began. */
  readonly state: ClusterState
  /** The restore in progress, which this process has found or begun. */
  restore: Restore | null
  readonly keys: ReplayTarget
  readonly #options: TargetOptions

  private constructor(options: TargetOptions, state: ClusterState, keys: ReplayTarget) {
    this.#options = options
    this.state = state
    this.restore = state.restore ?? null
    this.keys = keys
  }

  /** Runs `work`, and closes the connections. Errors: also E_TARGET. */
  static async with<T>(options: TargetOptions, work: (target: RestoreTarget) => Promise<T>): Promise<T> {
    const {link, timeoutMs, signal} = options
    const state = await link.state()
    const others = state.members.filter(({isDown}) => !isDown).map(({host, port}) => ({host, port}))
    const keys = await ReplayTarget.connect([link.address, ...others], {
      access: link.access,
      signal,
      retryMs: timeoutMs,
    })
    return work(new RestoreTarget(options, state, keys)).finally(() => keys.close())
  }

  /** Keys of the database with this tag, or else of the whole cluster as of the start. */
  async keyCount(tag: number | null): Promise<number> {
    if (tag === SPREAD_TAG) return spreadKeyCount(this.state, this.#options.link)
    return tag === null ? this.keys.facts.keys : Number(await this.#fill(tagBucket(tag), 'COUNT', tag))
  }

  async outlook(catalog: RecordedCatalog): Promise<RestoreOutlook> {
    return JSON.parse(replyText(await this.#agree('CHECK', JSON.stringify(catalog)))!) as RestoreOutlook
  }

  /** Begins a restore, or a new step of one. Requests of earlier steps are refused from then on. */
  async set(wanted: Omit<Restore, 'token' | 'revision'>): Promise<void> {
    const next = {...wanted, token: newId(), revision: 0}
    const revision = Number(await this.#agree('SET', this.#revision, JSON.stringify(next)))
    this.restore = {...next, revision}
  }

  /** Lifts the fence. `catalog` is installed in the same step. */
  async end(how: 'FINISH' | 'ABORT', catalog?: RecordedCatalog): Promise<void> {
    await this.#agree(how, this.#revision, newId(), ...(catalog ? [JSON.stringify(catalog)] : []))
    this.restore = null
  }

  /** Adds these search indexes, unless their names are taken. */
  async addIndexes(indexes: readonly StoredIndex[]): Promise<void> {
    if (indexes.length > 0) await this.#call(['KVINDEXES', 'ADD', JSON.stringify(indexes)])
  }

  /** For each index, whether the cluster has one of that name: `none`, the `same` definition, or an `other` one. */
  async compareIndexes(indexes: readonly StoredIndex[]): Promise<(string | undefined)[]> {
    const reply = indexes.length > 0 ? await this.#call(['KVINDEXES', 'CHECK', JSON.stringify(indexes)]) : []
    return (reply as Reply[]).map(replyText)
  }

  /** Adds a step of the undo of this event to the cluster's history. */
  async reportUndo(event: number, step: UndoStep, keys: number): Promise<void> {
    await this.#call(['KVUNDO', 'REPORT', String(event), step, String(keys)])
  }

  /** By bucket. */
  async digests(buckets: readonly number[]): Promise<Map<number, string>> {
    const digests = new Map<number, string>()
    await sendAll(buckets, async (bucket) => digests.set(bucket, replyText(await this.#fill(bucket, 'DIGEST'))!))
    return digests
  }

  clear(buckets: readonly number[]): Promise<void> {
    return sendAll(buckets, (bucket) => this.#fill(bucket, 'CLEAR'))
  }

  async load(bucket: number, records: Buffer): Promise<void> {
    await this.#fill(bucket, 'LOAD', ...argumentsOf(records))
  }

  get #revision(): string {
    return String(this.restore?.revision ?? 0)
  }

  async #fill(bucket: number, ...args: (string | number | Buffer)[]): Promise<Reply> {
    if (this.#options.signal.aborted) throw new KvError('E_INTERRUPTED', 'Interrupted.')
    const key = Buffer.from(keyOfBucket(bucket))
    return this.keys.call(['KVFILL', key, this.#revision, ...args], key)
  }

  #agree(...args: string[]): Promise<Reply> {
    return this.#call(['KVRESTORE', ...args])
  }

  #call(args: readonly string[]): Promise<Reply> {
    const {link, timeoutMs, signal} = this.#options
    const retries = {canRetry: isPassing, timeoutMs, pauseMsMax: RETRY_MS, signal}
    return retry(() => link.call(args), retries).catch((error: unknown) => {
      if (!(error instanceof ReplyError && error.word === 'NOPERM')) throw error
      throw new ReplyError(error.message, 'A restore needs a user with +@all and all keys: --user NAME.')
    })
  }
}
