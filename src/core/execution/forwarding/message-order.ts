/**
 * Keeps the messages of one connection in order. PUBLISH leaves from the entry node, and the messages of a script or transaction leave from its database's
 * master, so a later message could overtake an earlier one. A request that may publish from another node than the previous one therefore waits until that
 * node's messages are delivered. Connections that always publish from the same node never wait.
 *
 * Sending every PUBLISH to the master would keep the order too, but then it would fail or stall with that master.
 */
import {NO_NODE} from '../../cluster/map/layout.ts'
import {IS_TRANSACTION_CONTROL, MAY_REPLICATE, RUNS_SCRIPT} from '../command/command.ts'
import {NO_DATABASE} from '../database/indexes.ts'
import {transactionDatabase} from '../database/route.ts'
import {awaitDelivery} from '../pubsub/delivery.ts'
import type {Command} from '../command/command.ts'
import type {CommandPort} from '../context.ts'
import type {Session} from '../session.ts'

const PUBLISHES = MAY_REPLICATE | RUNS_SCRIPT
/** No command without one of these bits needs `mustWait`. */
export const MAY_PUBLISH = PUBLISHES | IS_TRANSACTION_CONTROL

export class MessageOrder {
  readonly #engine: CommandPort
  readonly #session: Session
  readonly #wake: () => void
  /** The slot of the node whose messages may still be under way. */
  #publisher = NO_NODE
  #isWaiting = false

  constructor(engine: CommandPort, session: Session, wake: () => void) {
    this.#engine = engine
    this.#session = session
    this.#wake = wake
  }

  /** If true, the request is to be parked until `wake`. */
  mustWait(command: Command): boolean {
    if (this.#isWaiting) return true
    const next = this.#publisherOf(command)
    if (next === NO_NODE || next === this.#publisher) return false
    if (this.#publisher === NO_NODE) {
      this.#publisher = next
      return false
    }
    this.#isWaiting = true
    awaitDelivery(this.#engine, this.#publisher, () => {
      this.#isWaiting = false
      this.#publisher = NO_NODE
      this.#wake()
    })
    return true
  }

  /** NO_NODE: the request publishes nothing. */
  #publisherOf({bits, fullName}: Command): number {
    const session = this.#session
    const {cluster, databases} = this.#engine
    const publishes = session.inTransaction
      ? fullName === 'exec' && session.queue.some(({command}) => (command.bits & PUBLISHES) !== 0)
      : (bits & PUBLISHES) !== 0
    if (!publishes || cluster === null) return NO_NODE
    let database = (bits & RUNS_SCRIPT) === 0 ? NO_DATABASE : session.database
    if (session.inTransaction) database = transactionDatabase(session, databases.count)
    // A transaction over several databases runs here or nowhere.
    if (database < 0) return cluster.selfIndex
    // The buckets of the spread database have no order among each other.
    const {isSpread, bucket} = databases.of(database)
    return isSpread ? NO_NODE : cluster.map.master[bucket]!
  }
}
