/**
 * Keeps the messages of one connection in order. PUBLISH leaves from the entry node. The messages of a script or
 * transaction, and keyspace notifications, leave from the master of their keys. So a later message could overtake an
 * earlier one. A request that may publish therefore waits until the connection's messages from other nodes are
 * delivered.
 *
 * A master reports that a request has published (NOTE_PUBLISHED), so scripts that publish nothing never wait. Nor does
 * a connection that always publishes from the same node.
 *
 * Sending every PUBLISH to the master would keep the order too, but then it would fail or stall with that master.
 */
import {NO_NODE} from '../../cluster/map/layout.ts'
import {
  IS_TRANSACTION_CONTROL,
  MAY_REPLICATE,
  RUNS_SCRIPT,
  USES_DATABASE,
  mayWrite,
} from '../../execution/command/command.ts'
import {NO_DATABASE} from '../../execution/command/database-indexes.ts'
import {transactionDatabase} from '../../execution/admission/enter-database.ts'
import {THIS_NODE, awaitDelivery} from '../../execution/cluster-wide/delivery.ts'
import {notifiesOfWrites} from '../waking.ts'
import {spreadBucketOf, transactionBucketOf} from '../../execution/database/spread-buckets.ts'
import type {Request} from '../../../resp/request.ts'
import type {Command} from '../../execution/command/command.ts'
import type {DeliveryRounds} from './delivery-rounds.ts'
import type {Dispatch} from '../outgoing/dispatch.ts'
import type {ClientConnection} from '../host.ts'

const PUBLISHES = MAY_REPLICATE | RUNS_SCRIPT

export interface OrderDispatch extends Dispatch {
  readonly deliveryRounds: DeliveryRounds
}

export class MessageOrder {
  readonly #dispatch: OrderDispatch
  readonly #connection: ClientConnection
  /** The nodes from which this connection's messages may still be in flight: their indexes, or THIS_NODE. */
  #publishers: number[] = []
  #awaitedCount = 0
  /** The first round that covers the messages of the client's previous connection. */
  readonly #firstRound: number

  constructor(dispatch: OrderDispatch, connection: ClientConnection) {
    this.#dispatch = dispatch
    this.#connection = connection
    this.#firstRound = dispatch.deliveryRounds.nextNumber
  }

  /** Returns false if the connection's next request cannot publish. This is on the request path. */
  mayPublish(command: Command): boolean {
    const {engine} = this.#dispatch
    const notifies = notifiesOfWrites(engine)
    if (!notifies && (command.bits & (PUBLISHES | IS_TRANSACTION_CONTROL)) === 0) return false
    const {inTransaction, queue} = this.#connection.session
    if (engine.cluster === null) return false
    if (!inTransaction) return publishes(command, notifies)
    return command.fullName === 'exec' && queue.some((queued) => publishes(queued.command, notifies))
  }

  /** Records that a request of the connection has published on the node with this index, or else on this node. */
  published(index = THIS_NODE): void {
    const publisher = this.#nodeOf(index)
    if (!this.#publishers.includes(publisher)) this.#publishers.push(publisher)
  }

  /**
   * Call this for a request that may publish. If it returns true, park the request; the connection is woken when the
   * earlier messages are delivered.
   */
  mustWait(command: Command, request: Request): boolean {
    const {engine, sendsBatches, deliveryRounds} = this.#dispatch
    const {session} = this.#connection
    if (this.#awaitedCount > 0) return true
    if (session.hasMoved && deliveryRounds.waitsFor(this.#firstRound, () => this.#delivered())) {
      this.#awaitedCount = 1
      return true
    }
    session.hasMoved = false
    if (this.#publishers.length === 0 && sendsBatches) return false
    const next = this.#publisherOf(command, request)
    const others = this.#publishers.filter((index) => index !== next)
    this.#publishers = this.#publishers.filter((index) => index === next)
    this.#awaitedCount = others.length
    for (const index of others) awaitDelivery(engine, index, () => this.#delivered())
    // A migration's old server reports no messages, so assume one. In the spread database too many scripts would wait.
    if (!sendsBatches && others.length === 0 && !engine.databases.of(session.database).isSpread) this.published(next)
    return others.length > 0
  }

  /** Like `mustWait`, for any request. */
  holds(command: Command, request: Request): boolean {
    return this.mayPublish(command) && this.mustWait(command, request)
  }

  /**
   * True if a pub/sub command must wait, because a message could now be lost between this node and another. The
   * connection is then woken soon.
   */
  waitsForRelay({bits}: Command): boolean {
    const {relay} = this.#dispatch.engine
    const mustWait = relay !== null && (relay.isStarting || (relay.isCongested && (bits & MAY_REPLICATE) !== 0))
    if (mustWait) this.#dispatch.wakeSoon(this.#connection)
    return mustWait
  }

  #delivered(): void {
    if (--this.#awaitedCount === 0) this.#connection.wake()
  }

  #nodeOf(index: number): number {
    return index !== NO_NODE && index === this.#dispatch.engine.cluster!.selfIndex ? THIS_NODE : index
  }

  /** The node on which the request would publish: its index, THIS_NODE, or NO_NODE if there may be several. */
  #publisherOf(command: Command, request: Request): number {
    const {session} = this.#connection
    const {cluster, databases} = this.#dispatch.engine
    let index = (command.bits & USES_DATABASE) === 0 ? NO_DATABASE : session.database
    if (session.inTransaction) index = transactionDatabase(session, databases)
    // Without a single database the request runs on this node: a transaction over several is never forwarded.
    if (index < 0 || !command.acceptsArity(request.argc)) return THIS_NODE
    const database = databases.of(index)
    let {bucket} = database
    if (database.isSpread)
      bucket = session.inTransaction ? transactionBucketOf(session) : spreadBucketOf(command, request)
    return this.#nodeOf(cluster!.map.master[bucket] ?? NO_NODE)
  }
}

function publishes(command: Command, notifies: boolean): boolean {
  return (command.bits & PUBLISHES) !== 0 || (notifies && mayWrite(command))
}
