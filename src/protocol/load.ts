/** The definitions of KVLOAD that a node and `kv import` share (core/commands/generic/dump/load.ts). */

/** Changes in one request, each pair of a PARTS record counted. A node applies them in one go. */
export const LOAD_CHANGES_MAX = 2048
