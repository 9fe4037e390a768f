/** The definitions of KVLOAD that a node and `kv import` share (core/commands/generic/dump/load.ts). */

/** The changes in one request, counting each pair of a PARTS record. A node applies them in one step. */
export const LOAD_CHANGES_MAX = 2048
