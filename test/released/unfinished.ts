/**
 * unfinished.files.zst has single nodes (stored-cluster.ts) that crashed together with a tool. The tool worked on the
 * keys `key:N`:
 *
 *   migration-7, migration-8        0.7 and 0.8 followed a Redis server, and had all its keys
 *   restore                         0.8 had written a part of `kv.backup`, which has them in two databases
 *   spread-copying, spread-moving   0.8 had copied, or moved, a part of database 0
 */
export const UNFINISHED_KEYS = 4_000

export const valueOf = (i: number): string => `value ${i}`.padEnd(1_000, '.')
