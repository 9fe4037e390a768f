/** The ways in which clients reach their data, and the planned work that can run meanwhile. */

export const SPREAD_DATABASE = 0
export const ORDINARY_DATABASE = 1
/** Clients visit this ordinary database in the middle of a pipeline. */
export const SIDE_DATABASE = 2

export interface Route {
  readonly name: string
  /**
   * `master`: all clients use the master of the database, or of the first hash tag if the database is spread.
   * `node`: the clients use the two other nodes in turn.
   * `valkey`: a second Valkey stands in for kv, which shows that each conversation has only one right outcome.
   */
  readonly through: 'valkey' | 'master' | 'node' | 'proxy'
  readonly database: number
}

export const CONTROL_ROUTE: Route = {name: 'valkey', through: 'valkey', database: ORDINARY_DATABASE}

export const KV_ROUTES: readonly Route[] = (['master', 'node', 'proxy'] as const).flatMap((through) => [
  {name: through, through, database: ORDINARY_DATABASE},
  {name: `${through}-spread`, through, database: SPREAD_DATABASE},
])

export const WORKS = ['none', 'moves', 'restarts'] as const
export type Work = (typeof WORKS)[number]

export interface Situation {
  readonly route: Route
  readonly work: Work
}
