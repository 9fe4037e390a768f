/** Client ids are unique in a cluster: the lowest byte of an id is the slot of the node in the cluster map, and the rest counts that node's connections. */

const SLOTS = 256

export function clientId(count: number, slot: number): number {
  return count * SLOTS + slot
}

export function slotOfClient(id: number): number {
  return id % SLOTS
}
