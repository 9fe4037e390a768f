/**
 * Runs a command that changes the catalog. It proposes an entry until the catalog shows the change, and replies when
 * all live nodes have applied it. In a transaction it replies at once, and the change follows.
 */
import {PROPOSAL_RETRY_MS} from '../../../constants.ts'
import {Refusal} from '../script/shebang.ts'
import {followCatalog} from '../topology/follow-map.ts'
import {clientText} from '../../cluster/events/wording.ts'
import {OK} from '../waiting/waits.ts'
import type {Catalog, CatalogEntry} from '../../cluster/map/catalog.ts'
import type {Cluster} from '../../cluster/cluster.ts'
import type {CommandPort, Context} from '../context.ts'
import type {Wait, Answer} from '../waiting/waits.ts'

/** How long SCRIPT LOAD and related commands wait for the cluster. */
const CATALOG_CHANGE_MS_MAX = 5_000

/**
 * Returns the entry that makes the change in this catalog, or null if the catalog already has the change. May throw a
 * Refusal.
 */
type Plan = (catalog: Catalog) => CatalogEntry | null

const ERR_NOT_AGREED = 'CLUSTERDOWN The cluster has not agreed on it in time, but still may: see kv cluster status'

/** Makes the planned change, and replies to the client. May throw a Refusal. */
export function changeCatalog(c: Context, plan: Plan, answer = OK): void {
  const {cluster, scripting, waits} = c.engine
  const entry = plan(scripting.catalog)
  if (cluster === null) applyAlone(c.engine, entry)
  // Another client may have made the same change a moment ago, and some nodes may still lack it.
  const isDone = entry === null && (cluster === null || hasSpread(c, cluster))
  if (isDone || cluster === null) return answer(c.out)
  const change = new CatalogChange(cluster, plan, answer, clientText(c.session))
  if (!c.session.inTransaction) return c.answerWhen(change, 'work')
  waits.add(null, change, 'work')
  answer(c.out)
}

/** As `changeCatalog`, outside a request. `done` gets OK or the error, perhaps at once. */
export function changeCatalogThen(engine: CommandPort, plan: Plan, by: string, done: (answer: Answer) => void): void {
  if (engine.cluster === null) {
    applyAlone(engine, plan(engine.scripting.catalog))
    return done(OK)
  }
  const change = new CatalogChange(engine.cluster, plan, OK, by)
  const look = (): Answer | null => {
    const answer = change.look()
    if (answer !== null) done(answer)
    return answer
  }
  engine.waits.add(null, {look}, 'work')
}

function applyAlone(engine: CommandPort, entry: CatalogEntry | null): void {
  if (entry === null) return
  engine.scripting.catalog.apply(entry)
  followCatalog(engine, engine.scripting.catalog)
}

function hasSpread({session}: Context, cluster: Cluster): boolean {
  return session.inTransaction || cluster.catalogDuty.isEverywhere(cluster.appliedIndex)
}

/** Returns a token that identifies a change uniquely across all nodes. */
export function newToken({engine}: Context): string {
  return engine.nodeId.slice(0, 8) + (engine.chance() * 2 ** 32).toString(16)
}

export class CatalogChange implements Wait {
  readonly #cluster: Cluster
  readonly #plan: Plan
  readonly #answer: Answer
  readonly #by: string
  readonly #until: number
  /** The time of the last proposal, and the catalog's change count then. A further change invalidates that proposal. */
  #proposed = {at: Number.NEGATIVE_INFINITY, after: -1}
  /** A Raft index at which the catalog had the change, or 0 while it does not. */
  #index = 0

  /** `by` names the client in the cluster's history. */
  constructor(cluster: Cluster, plan: Plan, answer: Answer, by: string) {
    this.#cluster = cluster
    this.#plan = plan
    this.#answer = answer
    this.#by = by
    this.#until = cluster.now + CATALOG_CHANGE_MS_MAX
  }

  look(): Answer | null {
    const cluster = this.#cluster
    const isLate = cluster.now > this.#until || cluster.isGone
    try {
      if (this.#index === 0) this.#pursue()
    } catch (error) {
      if (!(error instanceof Refusal)) throw error
      return (out) => out.error(error.message)
    }
    if (this.#index === 0) return isLate ? (out) => out.error(ERR_NOT_AGREED) : null
    return isLate || cluster.catalogDuty.isEverywhere(this.#index) ? this.#answer : null
  }

  #pursue(): void {
    const {map, now, appliedIndex, isGone} = this.#cluster
    const entry = this.#plan(map.catalog)
    const after = map.catalog.version + map.catalog.flushes
    if (entry === null) this.#index = appliedIndex
    else if (!isGone && (after !== this.#proposed.after || now - this.#proposed.at >= PROPOSAL_RETRY_MS)) {
      this.#proposed = {at: now, after}
      this.#cluster.propose(entry, this.#by)
    }
  }
}
