/**
 * The connection of the commands that manage a cluster. It uses any one node, and switches to another when that one
 * fails. All its requests are idempotent, so one whose reply was lost is sent again to another node.
 */
import {formatAddress, type Address} from '../../base/address.ts'
import {Connection} from '../../client/connection/connection.ts'
import {ReplyError} from '../../client/errors.ts'
import {isError, replyText, type Reply} from '../../client/protocol/reply.ts'
import {WAITS_FOR_CLUSTER} from '../../constants.ts'
import {KvError} from '../../errors.ts'
import {parseState, type ClusterState} from './cluster-state.ts'
import {fromClusterPort, referral} from './cluster-port.ts'
import {isUnreachable} from '../../client/routing/retry.ts'
import type {Access} from '../../client/connection/access.ts'

/** Part of a node's error reply when it cannot propose a change right now. */
const NO_LEADER = 'has no leader at the moment'

/** `nodes`: the reply of the node at `asked` to CLUSTER NODES. */
type DescribeRedis = (nodes: string, asked: Address, access: Access) => Promise<ClusterState>

/** The node is still loading its data, and will answer later. */
export class StillReading extends KvError {}

export class ClusterLink {
  readonly access: Access
  readonly #seeds: readonly Address[]
  readonly #timeoutMs: number | undefined
  #members: readonly Address[] = []
  #connection: Connection | undefined
  #describeRedis: DescribeRedis | undefined

  /** Connects with its first request. `timeoutMs`: for a connection, and for a reply; default: the usual ones. */
  constructor(seeds: readonly Address[], access: Access, timeoutMs?: number) {
    this.#timeoutMs = timeoutMs
    this.#seeds = seeds
    this.access = access
  }

  /** The node that answered last. */
  get address(): Address {
    return this.#connection?.address ?? this.#seeds[0]!
  }

  get isConnected(): boolean {
    return this.#connection?.isOpen === true
  }

  /** Another link, which starts with all nodes that this one knows. A link takes one request at a time. */
  fork(timeoutMs?: number): ClusterLink {
    return new ClusterLink([this.address, ...this.#seeds, ...this.#members], this.access, timeoutMs)
  }

  /** Errors: E_CONNECT and related codes if no node answers, E_REPLY if the server is in no cluster, E_PROTOCOL. */
  async state(options: {readonly withPlan?: boolean} = {}): Promise<ClusterState> {
    const reply = await this.#send(['CLUSTER', 'STATE', ...(options.withPlan ? ['PLAN'] : [])])
    if (isError(reply) && /^ERR unknown subcommand/i.test(reply.text)) return this.#redisState()
    if (isError(reply)) {
      const lacksRight = reply.text.startsWith('NOPERM') ? 'Name a user with that permission: --user NAME.' : undefined
      const hint = reply.text.includes('unknown') ? 'Is that a kv node?' : lacksRight
      throw new ReplyError(`${formatAddress(this.address)} does not describe its cluster: ${reply.text}`, hint)
    }
    const state = parseState(replyText(reply) ?? '', this.address)
    this.#remember(state)
    return state
  }

  /** For read-only commands: lets `state` describe a Redis or Valkey cluster too. */
  allowRedis(describe: DescribeRedis): this {
    this.#describeRedis = describe
    return this
  }

  /** Members that are down come last. After an outage, one of them may be the first node to run again. */
  #remember({members, waitsFor = []}: ClusterState): void {
    const known = [...members.toSorted((a, b) => Number(a.isDown) - Number(b.isDown)), ...waitsFor]
    this.#members = known.map(({host, port}) => ({host, port}))
  }

  async #redisState(): Promise<ClusterState> {
    if (!this.#describeRedis) {
      const text = `${formatAddress(this.address)} is a node of a Redis or Valkey cluster, and this command needs kv.`
      throw new ReplyError(
        text,
        'On such a cluster kv supports only node list, cluster status, cluster check, buckets list and top.',
      )
    }
    const state = await this.#describeRedis(
      replyText(await this.call(['CLUSTER', 'NODES'])) ?? '',
      this.address,
      this.access,
    )
    this.#remember(state)
    return state
  }

  /**
   * Proposes an entry of the cluster map. Returns true if it was accepted, though it may still be lost, and false if
   * there is no leader right now. In both cases check the state, and propose it again if it is missing. Errors: E_REPLY
   * if it is refused.
   */
  async change(entry: Readonly<Record<string, unknown>>): Promise<boolean> {
    const reply = await this.#send(['CLUSTER', 'CHANGE', JSON.stringify(entry)])
    if (!isError(reply)) return true
    if (reply.text.includes(NO_LEADER)) return false
    throw new ReplyError(reply.text)
  }

  /** For a request that may be sent twice. Errors: E_REPLY, and as `state`. */
  async call(args: readonly (string | Buffer)[]): Promise<Reply> {
    const reply = await this.#send(args)
    if (isError(reply)) throw new ReplyError(reply.text)
    return reply
  }

  close(): void {
    this.#connection?.close()
    this.#connection = undefined
  }

  [Symbol.dispose](): void {
    this.close()
  }

  async #send(args: readonly (string | Buffer)[]): Promise<Reply> {
    const last = this.#connection
    // The last connection may have closed while idle, so its node is the first to be tried again.
    const candidates = [...(last ? [last.address] : []), ...this.#seeds, ...this.#members]
    const names = candidates.map((address) => formatAddress(address))
    const attempts: (Connection | Address)[] = candidates.filter((_, i) => names.indexOf(names[i]!) === i)
    if (last?.isOpen) attempts.unshift(last)
    let firstError: unknown
    for (const attempt of attempts) {
      try {
        return await this.#sendBy(attempt, args)
      } catch (error) {
        this.close()
        if (!isUnreachable(error)) throw error
        // Report the first node's error, which is the node that the user named or that answered last.
        firstError ??= error
      }
    }
    throw firstError
  }

  /** Errors: also E_CONNECT if the node is still loading its data, so that the caller tries another node. */
  async #sendBy(attempt: Connection | Address, args: readonly (string | Buffer)[]): Promise<Reply> {
    const first = await this.#ask(attempt, args)
    const clusterPort = referral(first, this.address)
    if (clusterPort) this.close()
    const reply = fromClusterPort(clusterPort ? await this.#ask(clusterPort, args) : first, this.address)
    if (!isError(reply) || !reply.text.startsWith('LOADING')) return reply
    const name = formatAddress(attempt instanceof Connection ? attempt.address : attempt)
    if (reply.text.includes(WAITS_FOR_CLUSTER)) {
      const text = `${name} is ${reply.text.slice('LOADING '.length)}.`
      throw new KvError('E_CONNECT', text, 'Start every node that its --join names.')
    }
    throw new StillReading('E_CONNECT', `${name} is still reading its data.`, 'Try again when it has finished.')
  }

  async #ask(attempt: Connection | Address, args: readonly (string | Buffer)[]): Promise<Reply> {
    if (!(attempt instanceof Connection)) {
      const ms = this.#timeoutMs
      const limits = ms === undefined ? {} : {connectTimeoutMs: ms, replyTimeoutMs: ms}
      this.#connection = await Connection.connect(attempt, {...this.access, ...limits})
      return this.#connection.send(args)
    }
    return attempt.send(args)
  }
}
