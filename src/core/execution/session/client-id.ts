/**
 * Client ids are unique in a cluster: the lowest byte of an id is the index of the node in the cluster map, and the
 * rest counts that node's connections.
 */

const MEMBER_INDEXES = 256

export function clientId(count: number, index: number): number {
  return count * MEMBER_INDEXES + index
}

export function memberOfClient(id: number): number {
  return id % MEMBER_INDEXES
}
