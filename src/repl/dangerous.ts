/** Describes the dangerous data commands, for the confirmation prompt. kv's own commands ask for themselves. */

const DANGEROUS: Readonly<Record<string, string>> = {
  FLUSHALL: 'FLUSHALL deletes every key of the cluster.',
  FLUSHDB: 'No database is selected, so FLUSHDB deletes every key of the cluster port and of database 0.',
  SHUTDOWN: 'SHUTDOWN stops the node.',
  'CLUSTER FORGET': 'CLUSTER FORGET removes a node and its copies of buckets from the cluster.',
  'CLUSTER FAILOVER': 'CLUSTER FAILOVER gives the buckets another master.',
  'CLUSTER CHANGE': 'CLUSTER CHANGE changes the cluster map directly.',
  'CONFIG REWRITE': 'CONFIG REWRITE changes the configuration permanently.',
  'DEBUG SLEEP': 'DEBUG SLEEP blocks all clients of the node.',
}

/** A sentence, or undefined if it is harmless. `db`: the database that is selected. */
export function whyDangerous(words: readonly string[], db?: number): string | undefined {
  const [first = '', second = ''] = words.map((word) => word.toUpperCase())
  if (first === 'FLUSHDB' && db !== undefined) return `FLUSHDB deletes every key of database ${db}.`
  if (first === 'FLUSHALL' && db !== undefined) return 'FLUSHALL deletes every key of every database.'
  return DANGEROUS[`${first} ${second}`] ?? DANGEROUS[first]
}
