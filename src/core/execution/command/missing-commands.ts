/**
 * The commands and features of Redis and Valkey that kv lacks. The error names the missing feature, so that users do
 * not look for a mistake of their own.
 */

const BY_REASON: readonly (readonly [lacks: string, names: string])[] = [
  [
    'arrays',
    'arcount ardel ardelrange arget argetrange argrep arinfo arinsert arlastitems arlen armget armset arnext arop arring arscan arseek arset',
  ],
  ['spelling correction', 'ft.spellcheck ft.dictadd ft.dictdel ft.dictdump'],
  ['FT.CONFIG: use CONFIG SET with search-timeout, search-default-dialect or search-default-scorer', 'ft.config'],
  [
    'vector sets: use a VECTOR field of FT.CREATE',
    'vadd vcard vdim vemb vgetattr vinfo vismember vlinks vrandmember vrem vsetattr vsim',
  ],
  ['idempotent producers of streams', 'xcfgset xidmprecord'],
  ['way to give a pending entry back beside XCLAIM', 'xnack'],
  ["replication in Redis' way", 'failover replicaof slaveof'],
]

const LACKS: ReadonlyMap<string, string> = new Map(
  BY_REASON.flatMap(([lacks, names]) => names.split(' ').map((name) => [name, lacks] as const)),
)

/** The missing feature behind a lower-case command name. Undefined if Redis has no such command either. */
export function lackFor(name: string): string | undefined {
  return LACKS.get(name)
}

/** The missing feature behind an unknown subcommand, for a command of which kv has only a few subcommands. */
export function lackOf(command: string): string | undefined {
  return command === 'module' ? 'loadable modules' : undefined
}

const SUBCOMMANDS =
  /^(debug\|[^|]+|module\|(load|loadex|unload)|cluster\|((add|del)slots(range)?|bumpepoch|flushslots|replicate|reset|saveconfig|set-config-epoch|setslot))$/

const CATEGORIES = /^@(timeseries|cuckoo|cms|topk|tdigest)$/

/**
 * True for a `name`, `name|subcommand` or `@category` that Redis has and kv lacks. ACL rules that were written for
 * Redis may name these.
 */
export function isMissing(fullName: string): boolean {
  return LACKS.has(fullName.replace(/\|[^|]+$/, '')) || SUBCOMMANDS.test(fullName) || CATEGORIES.test(fullName)
}

export function missingNames(): readonly string[] {
  return [...LACKS.keys()]
}
