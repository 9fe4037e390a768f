/** The members of the cluster, as the console's home node last described them. */
import {formatAddress, parseAddress, type Address} from '../base/address.ts'
import {shortId} from '../tools/cluster/cluster-state.ts'
import type {Session} from '../cli/exec/session/session.ts'
import type {LayoutMember} from '../protocol/layout.ts'

/** The shortest prefix that is accepted as a node id. */
const ID_CHARS_MIN = 4

export class Nodes {
  readonly #session: Session

  constructor(session: Session) {
    this.#session = session
  }

  /** The beginning of the cluster's id; empty if there is none. */
  get clusterName(): string {
    return shortId(this.#session.ports.layout?.clusterId ?? '')
  }

  get count(): number {
    return this.#members.length
  }

  /** Addresses and beginnings of ids. */
  get names(): readonly string[] {
    return this.#members.flatMap((member) => [formatAddress(member), shortId(member.id)])
  }

  /** Finds the cluster port of a member by an id prefix. Any host:port is returned as it is. */
  async find(text: string): Promise<Address | undefined> {
    const {ports} = this.#session
    await ports.readLayout()
    if (text.includes(':')) return parseAddress(text, 0)
    const known = this.#members.find(({id}) => text.length >= ID_CHARS_MIN && id.startsWith(text))
    return known && ports.addressOf(known, 'cluster')
  }

  /** A server that is no node of kv has no members. */
  get #members(): readonly LayoutMember[] {
    return this.#session.ports.layout?.members ?? []
  }
}
