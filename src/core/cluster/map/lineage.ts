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
