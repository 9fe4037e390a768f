/**
 * Keeps the clients of `kv proxy` logged in when their node stops. In Redis a connection stays logged in after its
 * password has changed, so the proxy cannot always repeat the login on the next node.
 *
 * A stopping node therefore sends the other nodes the token and user of each such connection (protocol/proxy-talk.ts).
 * It repeats the whole list while it stops, which withdraws the logins of killed clients. A token works once on a node,
 * and only for some seconds after the last list.
 */
import {DEFAULT_USER} from '../../../base/user-names.ts'
import type {Cluster} from '../../cluster/cluster.ts'
import type {PeerCalls, Procedure} from '../../cluster/peer/calls.ts'
import type {Session} from './session.ts'
import type {User} from '../acl/user.ts'
import type {Users} from '../acl/users.ts'

/** Ticks between two lists, and then the ticks for which a list is valid. The engine ticks ten times a second. */
const SEND_TICKS = 5
export const LOGIN_TICKS = 150

interface LoginList {
  readonly node: string
  readonly logins: readonly (readonly [token: string, user: string])[]
}

interface LoginNode {
  readonly nodeId: string
  readonly host: {sessions(): Iterable<Session>}
  readonly users: Users
  readonly calls: PeerCalls
  readonly cluster: Cluster | null
}

export const HAND_LOGINS: Procedure<{readonly engine: {readonly handedLogins: HandedLogins}}, LoginList, null> = {
  name: 'hand-logins',
  run: ({engine}, list, answer) => {
    engine.handedLogins.receive(list)
    answer(null)
  },
}

export class HandedLogins {
  readonly #node: LoginNode
  /** The received lists, keyed by the id of the stopping node. */
  readonly #lists = new Map<string, {readonly users: Map<string, User | undefined>; readonly tick: number}>()
  #ticks = 0
  #hasSentLast = false

  constructor(node: LoginNode) {
    this.#node = node
  }

  /**
   * Expires old lists, and sends this node's list repeatedly while it leaves. Peers ignore a node that has left the
   * cluster map, which can happen at any moment of the stop.
   */
  tick(): void {
    const {cluster, nodeId} = this.#node
    if (++this.#ticks % SEND_TICKS !== 0) return
    for (const [node, {tick}] of this.#lists) if (this.#ticks - tick > LOGIN_TICKS) this.#lists.delete(node)
    const own = cluster?.map.member(nodeId)
    if (!this.#hasSentLast && (own?.stop === 'leave' || own?.isLeaving)) this.#send(() => undefined)
  }

  /** Sends the final list, just before the node disconnects its clients. `done` is called when the peers have it. */
  sendLast(done: () => void): void {
    this.#hasSentLast = true
    this.#send(done)
  }

  #send(done: () => void): void {
    const {cluster, calls, host, nodeId} = this.#node
    if (cluster === null || cluster.isGone) return done()
    const logins = [...host.sessions()].flatMap(({proxyToken, isAuthenticated, user}) =>
      proxyToken !== null && isAuthenticated ? [[proxyToken, user?.name ?? DEFAULT_USER] as const] : [],
    )
    calls.call(calls.peers, HAND_LOGINS, {node: nodeId, logins}, logins.length > 0 ? done : undefined)
    if (logins.length === 0) done()
  }

  receive({node, logins}: LoginList): void {
    const users = new Map(logins.map(([token, name]) => [token, this.#node.users.named(name)]))
    this.#lists.set(node, {users, tick: this.#ticks})
  }

  /** Redeems a token. Returns null if it is not a login of this user, or if the user was deleted since. */
  take(token: string, name: string): User | null {
    for (const {users} of this.#lists.values()) {
      const user = users.get(token)
      if (users.delete(token) && user !== undefined && user === this.#node.users.named(name)) return user
    }
    return null
  }

  /** CLIENT KILL USER also ends the logins of clients that are between two nodes. */
  withdraw(name: string): void {
    for (const {users} of this.#lists.values())
      for (const [token, user] of users) if (user?.name === name) users.delete(token)
  }
}
