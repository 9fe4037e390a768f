/**
 * Which past a node shares. When most voters are gone for good a person may let the others go on without them (survivor.ts). Those that were given up can come back
 * with their old disks, and may have a majority among themselves: so each recovery gives the cluster a new name between nodes, which its old members do not know.
 *
 *   X   as it was founded   --recovery-->   X.1.ab12cd34   --recovery-->   X.2.09fe87ba
 *
 * A member that was away during a recovery and was not given up comes back under the old name. Who knows of more recoveries judges the other.
 */

export interface Past {
  readonly marks: readonly string[]
  readonly givenUp: readonly string[]
}

/** Of a cluster that was never recovered. */
export const NO_PAST: Past = {marks: [], givenUp: []}

/** What a node that was given up is told. */
export const GIVEN_UP = 'its cluster was recovered without this node'

/** How a cluster is called between its nodes; '' if there is none. */
export function nameBetweenNodes(clusterId: string, {marks}: Past): string {
  return marks.length === 0 || clusterId === '' ? clusterId : `${clusterId}.${marks.length}.${marks.at(-1)}`
}

/** Why nodes of these two names must not talk to each other, or null. `past`: of our own. */
export function judgeNames(own: string, other: string, {marks}: Past): string | null {
  if (own === '' || other === '' || own === other) return null
  const [ownId] = own.split('.')
  const [id, digits = '0', mark] = other.split('.')
  const count = Number(digits)
  const isOlder = count === 0 || (count < marks.length && marks[count - 1] === mark)
  if (id === ownId && (count > marks.length || (marks.length > 0 && isOlder))) return null
  return `they belong to two clusters, ${own} and ${other}`
}
