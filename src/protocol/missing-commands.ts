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
  ['roaring bitmaps: SETBIT and BITOP work on strings', 'bitconvert bitrangeintarray bitroarop'],
  ['hash templates: use HSET', 'himport'],
  [
    'path hashes',
    'phdel phget phgetall phmget phmset phpathcount phpathdel phpathexists phpathscan phprefixes phscan phset',
  ],
  ['BACKUP: use kv backup', 'backup'],
  ['HOTKEYS: use kv keys, or CLUSTER HOTKEYS', 'hotkeys'],
  ['flush of single slots', 'sflush trimslots'],
  ["replication in Redis' way", 'failover replicaof slaveof'],
]

/** By what their names begin with. */
const OF_MODULES: ReadonlyMap<string, string> = new Map(
  Object.entries({
    ts: 'time series',
    cf: 'cuckoo filters',
    cms: 'count-min sketches',
    topk: 'top-k lists',
    tdigest: 't-digests',
  }),
)

const LACKS: ReadonlyMap<string, string> = new Map(
  BY_REASON.flatMap(([lacks, names]) => names.split(' ').map((name) => [name, lacks] as const)),
)

/** The missing feature behind a lower-case command name. Undefined if Redis has no such command either. */
export function lackFor(name: string): string | undefined {
  return LACKS.get(name) ?? OF_MODULES.get(/^(\w+)\.\w+$/.exec(name)?.[1] ?? '')
}

const SUBCOMMANDS: readonly (readonly [lacks: string, fullNames: RegExp])[] = [
  ['loadable modules', /^module\|(load|loadex|unload)$/],
  [
    'manual management of slots and replicas: see kv buckets and kv cluster',
    /^cluster\|((add|del)slots(range)?|bumpepoch|flushslots?|replicate|reset|saveconfig|set-config-epoch|setslot|migration|(sync|migrate)slots|(get|cancel)slotmigrations)$/,
  ],
  ['digest of the users, because they are the same on all nodes', /^acl\|digest$/],
  ['descriptions of settings: see kv config get', /^config\|info$/],
]

/** The missing feature behind a lower-case `name|subcommand`. */
export function lackOf(fullName: string): string | undefined {
  return SUBCOMMANDS.find(([, names]) => names.test(fullName))?.[0]
}

const OTHERS = /^(debug\|[^|]+|@(timeseries|cuckoo|cms|topk|tdigest|pathhash))$/

/**
 * True for a `name`, `name|subcommand` or `@category` that Redis has and kv lacks. ACL rules that were written for
 * Redis may name these.
 */
export function isMissing(fullName: string): boolean {
  return (lackFor(fullName.replace(/\|[^|]+$/, '')) ?? lackOf(fullName)) !== undefined || OTHERS.test(fullName)
}

export function missingNames(): readonly string[] {
  return [...LACKS.keys()]
}
