/**
 * The old server, or servers: which masters there are now, and connections to them. The address that a person gives may
 * be a server, a sentinel or a node of a cluster.
 */
import {formatAddress, parseAddress, type Address} from '../../base/address.ts'
import {formatBuckets, parseBuckets} from '../../base/bucket-ranges.ts'
import {Connection} from '../../client/connection/connection.ts'
import {ReplyError} from '../../client/errors.ts'
import {isError, isList, replyPairs, replyText, type Reply} from '../../client/protocol/reply.ts'
import {KvError} from '../../errors.ts'
import {OWN_CLIENT_NAME, type SourceLogin} from '../../protocol/migration.ts'
import type {Argument} from '../../resp/request-encoder.ts'

const CONNECT_MS = 2_000
const REPLY_MS = 5_000
/** The most replica-to-master hops that are followed to find a master. */
const HOPS_MAX = 3
const PASSWORD_HINT = 'Give it in the URL, with --source-password-file FILE, or in KV_SOURCE_PASSWORD.'

export interface SourceSpec {
  readonly seeds: readonly Address[]
  /** The master's name in Sentinel. */
  readonly masterName?: string | undefined
  readonly login: SourceLogin
  readonly sentinelPassword?: string | undefined
}

export interface Shard {
  /** As ranges; empty for a server without cluster mode. */
  readonly slots: string
  readonly master: Address
  readonly replicas: readonly Address[]
}

export interface Topology {
  readonly kind: 'server' | 'sentinel' | 'cluster'
  readonly shards: readonly Shard[]
}

export type Info = ReadonlyMap<string, string>

/** Makes a server's text safe to print on a terminal. */
export function printable(text: string): string {
  return text.replace(/[^ -~]/g, '?').slice(0, 300)
}

export class Source {
  readonly spec: SourceSpec
  /** The addresses that the user gave, and those learned from them. */
  #seeds: readonly Address[]
  #masterName: string | undefined
  #kind: Topology['kind'] | null = null
  readonly #connections = new Map<string, Promise<Connection>>()

  constructor(spec: SourceSpec) {
    this.spec = spec
    this.#seeds = spec.seeds
    this.#masterName = spec.masterName
  }

  /** The source's URL, without the password. After `topology` it lists all sentinels. */
  get url(): string {
    const {user, tls} = this.spec.login
    const isSentinel = this.#kind === 'sentinel'
    const hosts = (isSentinel ? this.#seeds : this.spec.seeds).map((seed) => formatAddress(seed)).join(',')
    const [scheme, login] = [tls ? 'rediss' : 'redis', user === undefined ? '' : `${encodeURIComponent(user)}@`]
    return isSentinel
      ? `${scheme}+sentinel://${login}${hosts}/${encodeURIComponent(this.#masterName!)}`
      : `${scheme}://${login}${hosts}`
  }

  knows(address: Address): boolean {
    return this.#seeds.some((seed) => formatAddress(seed) === formatAddress(address))
  }

  /** Asks the first seed that answers. Errors: E_CONNECT and related codes, E_AUTH, E_TLS, E_USAGE, E_MIGRATION. */
  async topology(): Promise<Topology> {
    let firstError: unknown
    for (const seed of this.#seeds) {
      try {
        this.#kind ??= await this.#kindOf(seed)
        const ask = {server: this.#askServer, sentinel: this.#askSentinel, cluster: this.#askCluster}[this.#kind]
        const shards = await ask(seed)
        this.#seeds = unique([seed, ...this.#seeds])
        return {kind: this.#kind, shards}
      } catch (error) {
        firstError ??= error
      }
    }
    throw firstError
  }

  async #kindOf(seed: Address): Promise<Topology['kind']> {
    const connection = await this.#openSentinel(seed).catch((error: unknown) => {
      if (error instanceof KvError && error.code === 'E_AUTH') return null
      throw error
    })
    const isSentinel = connection !== null && isList(await connection.send(['SENTINEL', 'MASTERS']))
    const own = connection && (await connection.send(['INFO', 'server']).finally(() => connection.close()))
    const info = isSentinel ? parseInfo(own) : await this.info(seed)
    if (info.has('kv_version'))
      throw new KvError('E_USAGE', `${formatAddress(seed)} is kv.`, 'Name the old server, and kv with --node.')
    return isSentinel ? 'sentinel' : info.get('cluster_enabled') === '1' ? 'cluster' : 'server'
  }

  readonly #askServer = async (seed: Address): Promise<Shard[]> => {
    for (let hops = 0, master = seed; hops <= HOPS_MAX; hops++) {
      const info = await this.info(master, 'replication')
      if (info.get('role') === 'master') {
        this.#seeds = unique([...this.#seeds, master])
        return [{slots: '', master, replicas: replicasIn(info)}]
      }
      master = {host: info.get('master_host') ?? '', port: Number(info.get('master_port'))}
    }
    throw new KvError(
      'E_MIGRATION',
      `${formatAddress(seed)} is a replica whose master was not found.`,
      'Name the master.',
    )
  }

  readonly #askSentinel = async (seed: Address): Promise<Shard[]> => {
    const sentinel = await this.#cached(`sentinel ${formatAddress(seed)}`, () => this.#openSentinel(seed))
    const names = recordsIn(await sentinel.call(['SENTINEL', 'MASTERS'])).map((one) => one.get('name')!)
    const name = this.#masterName ?? (names.length === 1 ? names[0] : undefined)
    if (name === undefined || !names.includes(name)) {
      const text = `The sentinel ${formatAddress(seed)} watches ${printable(names.join(', ')) || 'no master'}.`
      throw new KvError('E_USAGE', text, `Name one of its masters: redis+sentinel://${formatAddress(seed)}/NAME.`)
    }
    this.#masterName = name
    const ask = (what: string): Promise<Reply> => sentinel.call(['SENTINEL', what, name])
    const [master, replicas, others] = await Promise.all([
      ask('GET-MASTER-ADDR-BY-NAME'),
      ask('SLAVES'),
      ask('SENTINELS'),
    ])
    const addresses = (reply: Reply): Address[] =>
      recordsIn(reply)
        .filter((one) => !one.get('flags')!.includes('s_down'))
        .map((one) => ({host: one.get('ip')!, port: Number(one.get('port'))}))
        .filter(({port}) => port > 0)
    this.#seeds = unique([...this.#seeds, ...addresses(others)])
    const [host = '', port] = (master as Reply[]).map(replyText)
    return [{slots: '', master: {host, port: Number(port)}, replicas: addresses(replicas)}]
  }

  readonly #askCluster = async (seed: Address): Promise<Shard[]> => {
    const lines = (replyText(await this.call(seed, ['CLUSTER', 'NODES'])) ?? '').trim().split('\n')
    const nodes = lines.map((line) => {
      const [id, where = '', flags = '', masterId, , , , , ...slots] = line.trim().split(' ')
      const [, host, port] = /^(.*):(\d+)$/.exec(where.split('@')[0]!) ?? []
      const buckets = parseBuckets(slots.filter((range) => !range.startsWith('[')).join(',')) ?? []
      const isUp = !flags.split(',').some((flag) => flag === 'fail' || flag === 'noaddr')
      return {id, masterId, isUp, buckets, address: {host: host || seed.host, port: Number(port)}}
    })
    this.#seeds = unique([...this.#seeds, ...nodes.filter(({isUp}) => isUp).map(({address}) => address)])
    return nodes
      .filter(({buckets}) => buckets.length > 0)
      .sort((a, b) => a.buckets[0]! - b.buckets[0]!)
      .map(({id, buckets, address}) => ({
        slots: formatBuckets(buckets),
        master: address,
        replicas: nodes.filter((node) => node.masterId === id && node.isUp).map((node) => node.address),
      }))
  }

  /** A sentinel has no password, one of its own, or that of the servers. */
  async #openSentinel(address: Address): Promise<Connection> {
    const {login, sentinelPassword} = this.spec
    const connection = await this.open(address, {tls: login.tls})
    const reply = await connection.send(['PING'])
    if (!isError(reply) || !reply.text.startsWith('NOAUTH')) return connection
    connection.close()
    return this.open(address, sentinelPassword === undefined ? login : {password: sentinelPassword, tls: login.tls})
  }

  /** A connection for the caller alone. Errors: E_CONNECT, E_AUTH, E_TLS. */
  async open(address: Address, login = this.spec.login): Promise<Connection> {
    const options = {...login, resp: 2, connectTimeoutMs: CONNECT_MS, replyTimeoutMs: REPLY_MS} as const
    try {
      const connection = await Connection.connect(address, options)
      await connection.send(['CLIENT', 'SETNAME', OWN_CLIENT_NAME])
      return connection
    } catch (error) {
      throw ofSource(error, address)
    }
  }

  async #cached(name: string, open: () => Promise<Connection>): Promise<Connection> {
    const known = this.#connections.get(name)
    const connection = await known?.catch(() => undefined)
    if (connection?.isOpen) return connection
    if (this.#connections.get(name) === known) this.#connections.set(name, open())
    return this.#connections.get(name)!
  }

  /** Returns an error reply instead of throwing it. Errors: as `open`, and those of the connection. */
  async send(address: Address, args: readonly Argument[]): Promise<Reply> {
    const connection = await this.#cached(formatAddress(address), () => this.open(address))
    return connection.send(args)
  }

  /** Errors: as `send`; E_REPLY. */
  async call(address: Address, args: readonly Argument[]): Promise<Reply> {
    const reply = await this.send(address, args)
    if (!isError(reply)) return reply
    const name = formatAddress(address)
    if (reply.text.startsWith('NOAUTH')) throw new KvError('E_AUTH', `${name} requires a password.`, PASSWORD_HINT)
    throw new ReplyError(`${name} refuses ${String(args[0])}: ${printable(reply.text)}`)
  }

  async info(address: Address, ...sections: string[]): Promise<Info> {
    return parseInfo(await this.call(address, ['INFO', ...sections]))
  }

  /** Returns null if the server does not report the setting. */
  async setting(address: Address, name: string): Promise<string | null> {
    const reply = await this.send(address, ['CONFIG', 'GET', name])
    return isList(reply) ? (replyText(reply[1]) ?? null) : null
  }

  close(): void {
    for (const made of this.#connections.values()) made.then((connection) => connection.close()).catch(() => undefined)
    this.#connections.clear()
  }
}

/** Rewords an error of the client library for the old server, because its messages refer to kv's nodes and flags. */
export function ofSource(error: unknown, address: Address): unknown {
  if (!(error instanceof KvError)) return error
  const {code, message} = error
  const name = formatAddress(address)
  if (code === 'E_AUTH' && message.includes('has none'))
    return new KvError(code, `A password was given, but ${name} has none.`, 'Leave it out.')
  if (code === 'E_AUTH') return new KvError(code, `${name} does not accept this user and password.`, PASSWORD_HINT)
  if (code === 'E_TLS')
    return new KvError(
      code,
      message,
      'Write rediss:// for TLS, and see --source-ca, --source-cert and --source-cert-key.',
    )
  const hint = 'Check the address of the old server. If it speaks TLS, write rediss://.'
  return /^E_(CONNECT|CLOSED)/.test(code) ? new KvError('E_CONNECT', message, hint) : error
}

function parseInfo(reply: Reply): Info {
  const lines = (replyText(reply) ?? '').matchAll(/^([^#:\r\n]+):(.*?)\r?$/gm)
  return new Map(Array.from(lines, ([, name, value]) => [printable(name!), printable(value!)]))
}

/** The replicas that INFO lists. A migration's follower announces no port, and is left out. */
function replicasIn(info: Info): Address[] {
  return [...info].flatMap(([name, value]) => {
    const [, host, port] = (/^slave\d+$/.test(name) && /^ip=(.*),port=([1-9]\d*),/.exec(value)) || []
    return host === undefined ? [] : (parseAddress(host.includes(':') ? `[${host}]` : host, Number(port)) ?? [])
  })
}

function recordsIn(reply: Reply): Map<string, string>[] {
  const recordOf = (flat: readonly Reply[]): Map<string, string> =>
    new Map(replyPairs(flat).map(([name, value]) => [replyText(name) ?? '', replyText(value) ?? '']))
  return isList(reply) ? reply.filter(isList).map(recordOf) : []
}

function unique(addresses: readonly Address[]): Address[] {
  return [...new Map(addresses.map((address) => [formatAddress(address), address])).values()]
}
