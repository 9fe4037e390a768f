/**
 * Notices when this node may have missed messages of which it will never hear.
 *
 * An acknowledged message is on its origin and on at least one other node (confirmations.ts). So when a peer fails, the
 * remaining ones are its *witnesses*: once each has reported what it holds, this node knows of all that the peer has
 * acknowledged. If a witness fails before it has reported, the two may have taken a message with them.
 *
 * A node that was out of touch for longer than the histories reach back cannot know either.
 */
import {DATABASE_PATIENCE_MS} from '../../../constants.ts'
import {HISTORY_MS} from './history.ts'
import {hasSubscribers} from './roster.ts'
import type {RelayContext} from '../../cluster/engine-port.ts'
import type {Link} from '../../cluster/peer/link.ts'

/** A witness that has not reported after this time counts as failed. */
const REPORT_MS = 3_000

export class Witnesses {
  readonly #c: RelayContext
  readonly #doubt: (why: string) => void
  /** The peers that were up, and not stopping, in this revision of the cluster map. */
  #steady = new Set<Link>()
  #revision = -1
  /** The witnesses that owe a report, and since when. Times are monotonic ms. */
  readonly #owing = new Map<Link, number>()
  #inTouchAt: number | null = null

  constructor(context: RelayContext, doubt: (why: string) => void) {
    this.#c = context
    this.#doubt = doubt
  }

  owes(link: Link): boolean {
    return this.#owing.has(link)
  }

  reported(link: Link): void {
    this.#owing.delete(link)
  }

  /** Call this only while the node is a member. `hasPeers` is false if no other member has subscribers. */
  tick(now: number, hasPeers: boolean): void {
    if (this.#c.map().revision !== this.#revision) this.#followMap(now)
    const lateAt = this.#c.stalls.ago(REPORT_MS, now)
    if (this.#owing.values().some((since) => since < lateAt)) {
      this.#owing.clear()
      this.#doubt('two nodes have failed')
    }
    const wasAway = hasPeers && now - (this.#inTouchAt ??= now) > HISTORY_MS
    if (wasAway) this.#doubt('this node was out of touch with its cluster')
    if (wasAway || !hasPeers || this.#c.standing() === 'leased') this.#inTouchAt = now
  }

  /** Called instead of `tick` while the node has no subscriber, and can get none from another node. */
  rest(): void {
    this.#revision = -1
    this.#inTouchAt = null
    this.#steady.clear()
    this.#owing.clear()
  }

  #followMap(now: number): void {
    const {self, links} = this.#c
    const map = this.#c.map()
    const before = this.#steady
    this.#revision = map.revision
    this.#steady = new Set()
    for (const member of map.members) {
      if (!member || member.id === self.id || !hasSubscribers(member)) continue
      const link = links.of(member.id, member.incarnation)
      if (member.stop !== undefined || member.isLeaving || member.absence !== undefined) {
        before.delete(link)
        this.#owing.delete(link)
      } else if (!member.isDown) this.#steady.add(link)
    }
    for (const failed of before.difference(this.#steady)) {
      for (const witness of before) if (witness !== failed) this.#owing.getOrInsert(witness, now)
      // Without a witness, the peer may have acknowledged messages alone while it could not reach this node.
      if (before.size === 1 && failed.heardAt < this.#c.stalls.ago(DATABASE_PATIENCE_MS, now))
        this.#doubt('a node that this one could not reach has failed')
    }
  }
}
