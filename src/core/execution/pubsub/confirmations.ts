/**
 * Decides when a publisher may get its reply: when every other node that serves clients has delivered the message. So
 * the message outlives this node, and precedes any SUBSCRIBE or UNSUBSCRIBE that follows the reply.
 *
 * A node that is down is not waited for. Nor is a *late* one, which has left a message unconfirmed for as long as a
 * failover takes; it fetches what it lacks (catch-up.ts). Only a node with a lease may go on without a late peer,
 * because otherwise it may itself be the one that is cut off. While any peer can be heard, at least one must confirm.
 */
import {FAILURE_TIMEOUT_MS} from '../../../constants.ts'
import {hasSubscribers} from './roster.ts'
import type {RelayContext} from '../../cluster/engine-port.ts'
import type {Link} from '../../cluster/peer/link.ts'

export class Confirmations {
  readonly #c: RelayContext
  /** For each peer, the last of this node's messages that it has delivered. */
  readonly #numbers = new WeakMap<Link, number>()
  /** The number of the last message at recent ticks, oldest first. Times are monotonic ms. */
  readonly #marks: {readonly at: number; readonly number: number}[] = []
  /** A peer that has not confirmed this message is late. */
  #overdue = 0
  #confirmed = 0

  constructor(context: RelayContext) {
    this.#c = context
  }

  note(link: Link, number: number): void {
    if (number > this.#numberOf(link)) this.#numbers.set(link, number)
  }

  /** The number up to which messages may be acknowledged. `last` is the last one that a reply waits for. */
  upTo(last: number): number {
    if (this.#confirmed < last) this.#confirmed = Math.max(this.#confirmed, Math.min(last, this.#limit()))
    return this.#confirmed
  }

  /** True if a publisher is waiting for this peer. */
  awaits(link: Link, last: number): boolean {
    return this.#confirmed < last && this.#numberOf(link) < last
  }

  tick(now: number, last: number): void {
    const marks = this.#marks
    if (last > (marks.at(-1)?.number ?? this.#overdue)) marks.push({at: now, number: last})
    const lateAt = this.#c.stalls.ago(FAILURE_TIMEOUT_MS, now)
    while (marks.length > 0 && marks[0]!.at <= lateAt) this.#overdue = marks.shift()!.number
  }

  #numberOf(link: Link): number {
    return this.#numbers.get(link) ?? 0
  }

  #limit(): number {
    const {self, stalls} = this.#c
    const peers = this.#awaitedPeers()
    const numbers = peers.map((link) => this.#numberOf(link))
    // A node that stops or has left gets no more leases, but still serves its last clients.
    const isOut = this.#c.standing() === 'gone' || this.#c.map().member(self.id)?.stop !== undefined
    if (this.#c.standing() !== 'leased' && !isOut) return peers.length === 0 ? 0 : Math.min(...numbers)
    const timely = numbers.filter((number) => number >= this.#overdue)
    if (timely.length > 0) return Math.min(...timely)
    const silentAt = stalls.ago(FAILURE_TIMEOUT_MS, this.#c.now())
    return peers.every(({heardAt}) => heardAt <= silentAt) ? Infinity : Math.max(...numbers)
  }

  /** The nodes that may have subscribers. One that has stopped as planned need not be declared down first. */
  #awaitedPeers(): Link[] {
    const {self, links} = this.#c
    const map = this.#c.map()
    const peers: Link[] = []
    for (const member of map.members) {
      if (!member || member.isDown || member.id === self.id || !hasSubscribers(member)) continue
      const link = links.of(member.id, member.incarnation)
      if (link.isConnected || member.stop === undefined) peers.push(link)
    }
    for (const member of links.former(map)) if (hasSubscribers(member)) peers.push(links.connectedTo(member.id)!)
    return peers
  }
}
