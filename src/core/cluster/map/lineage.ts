/**
 * Tells which history of the cluster a node belongs to. When most voters are lost for good, an operator may let the
 * others continue without them (survivor.ts). The members that were given up can return with their old disks and form a
 * majority among themselves. So each recovery gives the cluster a new internal name, which those members do not know.
 *
 *   X   as it was created   --recovery-->   X.1.ab12cd34   --recovery-->   X.2.09fe87ba
 *
 * A member that was away during a recovery, but was not given up, returns under the old name. Of two nodes, the one
 * that knows of more recoveries decides whether to accept the other.
 */

export interface Past {
  readonly marks: readonly string[]
  readonly givenUp: readonly string[]
}

/** The past of a cluster that never had a forced recovery. */
export const NO_PAST: Past = {marks: [], givenUp: []}

/** The message with which a node is refused after a forced recovery gave it up. */
export const GIVEN_UP = 'its cluster was recovered without this node'

/** The cluster's internal name, which changes with each forced recovery. Empty if the node has no cluster. */
export function nameBetweenNodes(clusterId: string, {marks}: Past): string {
  return marks.length === 0 || clusterId === '' ? clusterId : `${clusterId}.${marks.length}.${marks.at(-1)}`
}

/**
 * Returns the reason why nodes with these cluster names must not connect, or null if they may. `marks` are this node's.
 */
export function judgeNames(own: string, other: string, {marks}: Past): string | null {
  if (own === '' || other === '' || own === other) return null
  const [ownId] = own.split('.')
  const [id, digits = '0', mark] = other.split('.')
  const count = Number(digits)
  const isOlder = count === 0 || (count < marks.length && marks[count - 1] === mark)
  if (id === ownId && (count > marks.length || (marks.length > 0 && isOlder))) return null
  return `they belong to two clusters, ${own} and ${other}`
}
