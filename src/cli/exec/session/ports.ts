/**
 * Both kinds of ports of one cluster. The user names one kind, and the other is found from the cluster's layout when a
 * request first needs it.
 *
 * A node announces the ports that it has on its own machine. Behind a tunnel or a container's port mapping, such an
 * address may be closed or belong to an unrelated server. So an address that the user did not name is used only if the
 * server there is a member of the same cluster.
 */
import {formatAddress, isLoopback, isSocketPath, type Address} from '../../../base/address.ts'
import {isError, replyText, type Reply} from '../../../client/protocol/reply.ts'
import {isUnreachable} from '../../../client/routing/retry.ts'
import {KvError} from '../../../errors.ts'
import {ClusterLink} from '../../../tools/cluster/cluster-link.ts'
import {PortSession, type PortOptions} from './port-session.ts'
import {requestOf, type Request} from './request.ts'
import type {Access} from '../../../client/connection/access.ts'
import type {Connection} from '../../../client/connection/connection.ts'
import type {RoutedReply} from '../../../client/routing/router.ts'
import type {Layout, LayoutMember} from '../../../protocol/layout.ts'

export type PortKind = 'cluster' | 'standalone'

/** A firewall may drop the packets for a port that the user did not name. */
const CONNECT_TIMEOUT_MS = 2_000
/** So that such a firewall does not cost a timeout for every node of a large cluster. */
const ADDRESSES_TRIED_MAX = 3
const ASK_LAYOUT = requestOf(['KVLAYOUT'], true)

export interface PortsOptions extends Pick<PortOptions, 'retryMs' | 'onSwitch'> {
  readonly access: Access
  readonly replyTimeoutMs?: number
}

export class Ports {
  /** The kind that the user named. */
  readonly given: PortSession
  #options: PortsOptions
  #layout: Layout | undefined
  #opening: Promise<PortSession | undefined> | undefined
  #other: PortSession | undefined

  /** Errors: E_CONNECT and related codes if no seed answers. */
  static async connect(seeds: readonly Address[], options: PortsOptions): Promise<Ports> {
    const {access, replyTimeoutMs, ...rest} = options
    const connection = {...access, ...(replyTimeoutMs !== undefined && {replyTimeoutMs})}
    const isOurs = (other: Connection): Promise<boolean> => ports.#isOurs(other)
    const ports: Ports = new Ports(await PortSession.connect(seeds, {...rest, connection, isOurs}), options)
    return ports
  }

  private constructor(given: PortSession, options: PortsOptions) {
    this.given = given
    this.#options = options
  }

  get access(): Access {
    return this.#options.access
  }

  /** The last known layout. Undefined if the server is not kv, or has not told it. */
  get layout(): Layout | undefined {
    return this.#layout
  }

  get open(): readonly PortSession[] {
    return this.#other ? [this.given, this.#other] : [this.given]
  }

  /** Asks again. If that fails, the last layout stays. Errors: E_CONNECT and related codes if there is none yet. */
  async readLayout(): Promise<Layout | undefined> {
    const {given} = this
    if (!given.isKv) return undefined
    try {
      const {home} = given
      const {reply} = await given.sendAside(ASK_LAYOUT)
      // The other kind of port probably has its home on the same failed node.
      if (given.home !== home) await this.#other?.look()
      this.#layout = parseLayout(reply) ?? (await this.#askState())
    } catch (error) {
      if (!(error instanceof KvError) || (!this.#layout && isUnreachable(error))) throw error
    }
    for (const port of this.open) if (port.isStandalone) port.spares = this.addresses('standalone')
    return this.#layout
  }

  /** Undefined if the cluster has no such port, or none that can be reached. */
  async of(kind: PortKind): Promise<PortSession | undefined> {
    return this.given.isStandalone === (kind === 'standalone') ? this.given : (this.#opening ??= this.#open(kind))
  }

  /** Like `of`, but tries again after an earlier failure. */
  async retry(kind: PortKind): Promise<PortSession | undefined> {
    if (!this.#other) this.#opening = undefined
    return this.of(kind)
  }

  /** The ports of this kind on the nodes that are up. The node that answered last comes first. */
  addresses(kind: PortKind): Address[] {
    const {members = [], self} = this.#layout ?? {}
    return members
      .filter(({isDown, isVoterOnly, id}) => !isDown && (!isVoterOnly || id === self))
      .toSorted((a, b) => Number(b.id === self) - Number(a.id === self))
      .flatMap((member) => this.addressOf(member, kind) ?? [])
  }

  /** A node's announced host may be one that only its own machine or cluster can reach. */
  addressOf(member: LayoutMember, kind: PortKind): Address | undefined {
    const {home, isStandalone} = this.given
    const port = kind === 'cluster' ? member.port : member.standalonePort
    const isAtHome = isLoopback(member.host)
      ? !isLoopback(home.host)
      : !isStandalone && member.id === this.#layout?.self
    return port ? {host: isAtHome && !isSocketPath(home) ? home.host : member.host, port} : undefined
  }

  /** The member that has this address as either of its ports. */
  memberAt(address: Address): LayoutMember | undefined {
    const name = ({host, port}: Address): string =>
      formatAddress({host: host === 'localhost' ? '127.0.0.1' : host, port})
    return this.#layout?.members.find((member) =>
      [member, this.addressOf(member, 'cluster'), this.addressOf(member, 'standalone')].some(
        (one) => one !== undefined && name(one) === name(address),
      ),
    )
  }

  /** All later connections log in with this user and password. */
  logIn(login: Pick<Access, 'user' | 'password'>): void {
    this.#options = {...this.#options, access: {...this.access, ...login}}
    for (const port of this.open) port.reopen(login)
    if (!this.#other) this.#opening = undefined
  }

  /** Sends a request to the cluster port of the home's own node, and to no other. Errors: E_USAGE for a proxy. */
  async sendToHomeNode({words}: Request): Promise<RoutedReply> {
    const {given} = this
    if (!given.isStandalone || !given.isKv) return given.sendTo(given.home, words)
    const layout = await this.readLayout()
    const member = layout?.members.find(({id}) => id === layout.self)
    const isOwnPort = member && (isSocketPath(given.home) || given.home.port === member.standalonePort)
    const cluster = isOwnPort ? await this.of('cluster') : undefined
    if (cluster && member) return cluster.sendTo(this.addressOf(member, 'cluster')!, words)
    const text = `This request is for one node, and ${formatAddress(given.home)} is not a node's own port.`
    throw new KvError('E_USAGE', text, "Name the node's cluster port with --node, or in the console with `on NODE`.")
  }

  async close(): Promise<void> {
    await Promise.all(this.open.map((port) => port.close()))
  }

  async #open(kind: PortKind): Promise<PortSession | undefined> {
    if (!this.#layout) await this.readLayout()
    const {access, retryMs, replyTimeoutMs} = this.#options
    const connection = {
      ...{...access, connectTimeoutMs: CONNECT_TIMEOUT_MS},
      ...(replyTimeoutMs !== undefined && {replyTimeoutMs}),
    }
    const isOurs = (other: Connection): Promise<boolean> => this.#isOurs(other)
    for (const address of this.addresses(kind).slice(0, ADDRESSES_TRIED_MAX)) {
      const port = await PortSession.connect([address], {connection, retryMs, isOurs}).catch(() => undefined)
      const isRight = port?.isKv === true && port.isStandalone === (kind === 'standalone')
      if (isRight && (await port.isHomeOurs().catch(() => false))) {
        port.spares = this.addresses(kind)
        return (this.#other = port)
      }
      await port?.close()
    }
    return undefined
  }

  async #isOurs(connection: Connection): Promise<boolean> {
    try {
      const {self} = parseLayout(await connection.send(ASK_LAYOUT.words)) ?? (await this.#askState(connection.address))
      return this.#layout?.members.some(({id}) => id === self) ?? false
    } catch (error) {
      if (error instanceof KvError) return false
      throw error
    }
  }

  /** For a node of kv 0.9. Errors: those of `ClusterLink.state`. */
  async #askState(address = this.given.home): Promise<Layout> {
    const link = new ClusterLink([address], this.access, CONNECT_TIMEOUT_MS)
    return link.state().finally(() => link.close())
  }
}

/** Undefined if the node does not know KVLAYOUT. */
export function parseLayout(reply: Reply): Layout | undefined {
  const text = isError(reply) ? undefined : replyText(reply)
  return text?.startsWith('{') ? (JSON.parse(text) as Layout) : undefined
}
