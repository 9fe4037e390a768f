/**
 * The kv cluster, as `kv migrate` talks to it. Every change of a migration, and so of its phase, goes through
 * `Target.change`.
 */
import {randomBytes} from 'node:crypto'
import {ReplyError} from '../../client/errors.ts'
import {isError, replyText} from '../../client/protocol/reply.ts'
import {Router} from '../../client/routing/router.ts'
import {KvError} from '../../errors.ts'
import {isActive, type FollowState, type Migration} from '../../protocol/migration.ts'
import type {ClusterLink} from '../cluster/cluster-link.ts'
import {retry} from '../cluster/retry.ts'
import {isTemporary} from '../../client/routing/retry.ts'
import type {Address} from '../../base/address.ts'
import type {ClusterState} from '../cluster/cluster-state.ts'

/** A change is retried for long enough to outlast a failover of kv. The pauses are short, because a cutover waits. */
const CHANGE_RETRIES = {canRetry: isPassing, timeoutMs: 30_000, pauseMsMax: 20}
/** A node that takes longer to report its state counts as silent. */
const STATE_MS = 1_000

/** True for a temporary error: one that ends by itself, or when an operator makes room. */
export function isPassing(error: unknown): error is KvError {
  return isTemporary(error, ['BUSY', 'NOREPLICAS', 'MISCONF', 'OOM', 'CHANGED'])
}

export function newId(): string {
  return randomBytes(8).toString('hex')
}

export class Target {
  readonly link: ClusterLink
  /** Routes requests for keys. */
  readonly client: Router
  /** As of the last `refresh`. */
  state: ClusterState
  readonly #nodes: Router

  private constructor(link: ClusterLink, state: ClusterState) {
    this.link = link
    this.state = state
    const seeds = this.nodes
    this.client = Router.forTool(seeds, link.access)
    this.#nodes = Router.forTool(seeds, {...link.access, connectTimeoutMs: STATE_MS, replyTimeoutMs: STATE_MS})
  }

  /** The caller must `close` the target. Errors: those of the connection. */
  static async over(link: ClusterLink): Promise<Target> {
    const target = new Target(link, await link.state())
    await target.client.refresh().catch(() => undefined)
    return target
  }

  async refresh(): Promise<ClusterState> {
    return (this.state = await this.link.state())
  }

  /** The addresses of the members that are not down, without data-log nodes. */
  get nodes(): Address[] {
    const {members, self} = this.state
    const up = members.filter(({isDown, log}) => !isDown && log === undefined)
    const asked = members.length === 1 && members[0]!.id === self
    return asked || up.length === 0 ? [this.link.address] : up.map(({host, port}) => ({host, port}))
  }

  /** Sends KVFOLLOW to one node. Null: it does not answer. */
  async ask(node: Address, ...args: string[]): Promise<FollowState | null> {
    const sent = await this.#nodes.sendTo(node, ['KVFOLLOW', ...args]).catch(() => null)
    return sent === null || isError(sent.reply) ? null : (JSON.parse(replyText(sent.reply)!) as FollowState)
  }

  askAll(...args: string[]): Promise<(FollowState | null)[]> {
    return Promise.all(this.nodes.map((node) => this.ask(node, ...args)))
  }

  /** The migration's state according to any one node. Errors: those of the link. */
  async follow(): Promise<FollowState> {
    return JSON.parse(replyText(await this.link.call(['KVFOLLOW', 'STATE']))!) as FollowState
  }

  /** Errors: E_NOT_FOUND if there is none. */
  async activeMigration(): Promise<Migration> {
    const {migration} = await this.follow()
    if (isActive(migration)) return migration
    const text = migration?.phase === 'done' ? 'The cutover is done.' : 'No migration is under way.'
    throw new KvError('E_NOT_FOUND', text, 'Type `kv migrate start URL` to begin one.')
  }

  /**
   * Has the cluster agree on the changes that `plan` returns; null changes nothing. If another process changes the
   * migration first, `plan` is called again. Returns the resulting migration. `tags`: the databases' tags. Errors:
   * those of `plan` and of the link. After an error of the link the change may still happen.
   */
  change(
    plan: (migration: Migration | null) => Partial<Migration> | null,
    tags?: readonly number[],
  ): Promise<Migration> {
    const tried = new Set<string>()
    return retry(async () => {
      const {migration} = await this.follow()
      const changes = migration && tried.has(migration.token) ? null : plan(migration)
      if (changes === null) return migration!
      const next = {...migration, ...changes, token: newId(), revision: (migration?.revision ?? 0) + 1} as Migration
      tried.add(next.token)
      const json = [next, ...(tags ? [tags] : [])].map((value) => JSON.stringify(value))
      await this.link.call(['KVFOLLOW', 'SET', migration?.token ?? '', ...json])
      return next
    }, CHANGE_RETRIES).catch(throwWithHint)
  }

  /** Errors: E_MIGRATION if a bucket is not served, and those of the connections. */
  async countKeys(buckets: readonly number[]): Promise<number> {
    const {client, link} = this
    const counting = buckets.map(async (bucket) => {
      const request = ['CLUSTER', 'COUNTKEYSINSLOT', bucket]
      const {reply} = await client.sendTo(client.map.ownerOf(bucket) ?? link.address, request)
      if (isError(reply) || client.map.ownerOf(bucket) === undefined)
        throw new KvError('E_MIGRATION', `kv does not serve bucket ${bucket} now.`, 'See `kv cluster check`.')
      return Number(reply)
    })
    return (await Promise.all(counting)).reduce((sum, count) => sum + count, 0)
  }

  close(): void {
    this.client.cut()
    this.#nodes.cut()
  }
}

function throwWithHint(error: unknown): never {
  if (!(error instanceof ReplyError && error.word === 'NOPERM')) throw error
  throw new ReplyError(error.message, 'A migration needs a user of kv with +@all and all keys: --user NAME.')
}
