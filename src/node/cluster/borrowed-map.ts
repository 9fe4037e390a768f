/**
 * Lets a starting node redirect cluster clients. Those that have not noticed its restart still send it requests, while
 * it reads its log or waits to be admitted. It has no current cluster map then, so it asks the nodes that it knows for
 * theirs. It asks only when a client needs the answer.
 */
import {BUCKET_COUNT} from '../../constants.ts'
import {isError, replyText} from '../../client/protocol/reply.ts'
import {askNode, type NodeAccess} from './ask-node.ts'
import {resolveAll} from './resolve-names.ts'
import type {Address} from '../../base/address.ts'
import type {MemberInfo} from '../../core/cluster/map/member.ts'
import type {BorrowedMap} from '../../core/execution/ports.ts'
import type {Session} from '../../core/execution/session/session.ts'

/**
 * FRESH_MS is how long a fetched map is used. ASK_MS is the timeout for fetching one, during which the client waits.
 */
const FRESH_MS = 500
const ASK_MS = 1_000

/** The part of CLUSTER STATE that is needed here. */
interface State {
  readonly clusterId: string
  readonly isAdmitted: boolean
  readonly hasLease: boolean
  readonly members: readonly (MemberInfo & {readonly slot: number; readonly isDown: boolean})[]
  readonly ranges: readonly (readonly [first: number, last: number, master: number])[]
}

export interface Borrower extends Address {
  readonly id: string
  /** The id of this node's cluster, or '' if it is not known. */
  readonly clusterId: string
  readonly listensOn: string
  readonly access: NodeAccess
  /** The last known addresses of the cluster's other nodes. */
  readonly others: readonly Address[]
  wake(session: Session): void
}

export class MapBorrower implements BorrowedMap {
  readonly #self: Borrower
  /** The master of each bucket. Empty if no node supplied a current map. */
  #masters: (MemberInfo | undefined)[] = []
  #answeredAt = Number.NEGATIVE_INFINITY
  readonly #waiting = new Set<Session>()

  constructor(self: Borrower) {
    this.#self = self
  }

  masterOf(bucket: number, session: Session): MemberInfo | 'later' | null {
    if (performance.now() - this.#answeredAt < FRESH_MS) return this.#masters[bucket] ?? null
    if (this.#waiting.size === 0) void this.#refresh()
    this.#waiting.add(session)
    return 'later'
  }

  async #refresh(): Promise<void> {
    const {others, listensOn} = this.#self
    const targets = (await resolveAll(others, listensOn)).filter((target) => !this.#isOwn(target))
    this.#masters = await Promise.any(targets.map((target) => this.#ask(target))).catch(() => [])
    this.#answeredAt = performance.now()
    for (const session of this.#waiting) this.#self.wake(session)
    this.#waiting.clear()
  }

  #isOwn({host, port}: Address): boolean {
    return host === this.#self.host && port === this.#self.port
  }

  /**
   * Fetches the masters from `target`. Rejects unless that node is in contact with a majority of this node's cluster.
   */
  async #ask(target: Address): Promise<(MemberInfo | undefined)[]> {
    const {id, clusterId, access} = this.#self
    const {reply} = await askNode(target, ['CLUSTER', 'STATE'], access, ASK_MS)
    if (isError(reply)) throw new Error(reply.text)
    const state = JSON.parse(replyText(reply) ?? '') as State
    if (!state.isAdmitted || !state.hasLease || (clusterId !== '' && state.clusterId !== clusterId))
      throw new Error('its map is not the current one')
    const serving = state.members.filter((member) => !member.isDown && member.id !== id && !this.#isOwn(member))
    const byIndex = new Map(serving.map((member) => [member.slot, member]))
    const masters = new Array<MemberInfo | undefined>(BUCKET_COUNT)
    for (const [first, last, index] of state.ranges) masters.fill(byIndex.get(index), first, last + 1)
    return masters
  }
}
