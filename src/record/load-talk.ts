/** What a node and `kv import` agree on about KVLOAD (core/command/dump/load.ts). */

/** Changes in one request, each pair of a PARTS record counted. A node applies them in one go. */
export const LOAD_CHANGES_MAX = 2048
