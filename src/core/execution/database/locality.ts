/**
 * Moves a database to the node through which nearly all its recent requests have come, which saves them a hop. The
 * master does this only while the cluster is stable. A database that an operator has placed stays. A heavy one moves
 * only to a node that already has a replica, because another node may lack the memory.
 */
import {MEMORY_COPY_SHARE} from '../../../constants.ts'
import {NO_NODE} from '../../cluster/map/layout.ts'
import {moveProblem, type BudgetSource} from '../../cluster/memory/forecasts.ts'
import {planMove} from '../../cluster/planner/planner.ts'
import type {Cluster} from '../../cluster/cluster.ts'
import type {Database, Databases} from './databases.ts'

/**
 * A database moves to an entry node that has sent at least LOCALITY_SHARE of its requests, and at least
 * LOCALITY_REQUESTS_MIN, in each of LOCALITY_ROUNDS consecutive rounds.
 */
const LOCALITY_SHARE = 0.9
const LOCALITY_REQUESTS_MIN = 100
export const LOCALITY_ROUNDS = 3
export const LOCALITY_ROUND_MS = 10_000

type Home = Pick<Cluster, 'map' | 'now' | 'selfIndex' | 'propose'> & BudgetSource

export class Locality {
  readonly #databases: Databases
  #roundAt = 0
  /**
   * For each database, the node that it should move to, and for how many consecutive rounds that node has qualified.
   */
  readonly #pulls = new Map<Database, {readonly index: number; readonly rounds: number}>()

  constructor(databases: Databases) {
    this.#databases = databases
  }

  tick(home: Home): void {
    if (home.now - this.#roundAt < LOCALITY_ROUND_MS) return
    this.#roundAt = home.now
    for (const number of this.#databases.indexes) {
      const database = this.#databases.of(number)
      const index = mainEntry(database)
      const before = this.#pulls.get(database)
      database.requests.fill(0)
      this.#pulls.delete(database)
      if (index === NO_NODE || !mayGo(home, database, index)) continue
      const rounds = before?.index === index ? before.rounds + 1 : 1
      if (rounds < LOCALITY_ROUNDS) this.#pulls.set(database, {index, rounds})
      else if (moveProblem(home, index, [database.bucket], MEMORY_COPY_SHARE) === null)
        for (const entry of planMove(home.map, [database.bucket], home.map.members[index]!.id).entries)
          home.propose(entry)
    }
  }
}

/** The entry node that sent nearly all of the database's requests. NO_NODE if there is none, or if it is this node. */
function mainEntry({requests}: Database): number {
  const most = Math.max(...requests)
  const all = requests.reduce((sum, count) => sum + count, 0)
  return most >= Math.max(LOCALITY_REQUESTS_MIN, LOCALITY_SHARE * all) ? requests.indexOf(most) : NO_NODE
}

function mayGo({map, selfIndex}: Home, {bucket}: Database, index: number): boolean {
  const isCalm =
    !map.isBalancing && map.members.every((member) => !member?.isDown && !member?.isLeaving && !member?.stop)
  const isAtRest = map.master[bucket] === selfIndex && map.target[bucket] === NO_NODE && map.syncing[bucket] === NO_NODE
  if (!isCalm || !isAtRest || index === selfIndex || !map.isUsable(index)) return false
  return (
    map.catalog.pins.get(bucket) !== map.members[selfIndex]!.id &&
    (!map.weights.has(bucket) || map.isInSync(bucket, index))
  )
}
