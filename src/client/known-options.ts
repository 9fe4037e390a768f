/**
 * An options object may have properties of the caller's own, and the library ignores them. But a misspelt option would
 * be ignored too: `{EX: 5}` stores a key forever. So a name that is close to a real option gets one warning.
 */
import {nearest} from '../base/suggest.ts'

/** Options that every call takes, or some do. */
const CALL = 'signal timeoutMs idempotent'
const SET = `ex px keepTtl nx xx get ${CALL}`
const KNOWN = {
  connect: namesOf('connectTimeoutMs replyTimeoutMs timeoutMs user password tls db exactlyOnce backoff signal'),
  tls: namesOf('ca cert key servername'),
  set: namesOf(SET),
  // Each method passes its whole options object, so this list has the options of all methods.
  call: namesOf(
    `${SET} buffers sharded patterns bufferMax tries match count type waitMs from to rank reverse exclusive offset limit gt lt changed weights aggregate id maxSize minId after consumer minIdleMs`,
  ),
} as const

function namesOf(list: string): ReadonlySet<string> {
  return new Set(list.split(' '))
}

/** Other Redis clients' names for our options. */
const ALIASES: ReadonlyMap<string, string> = new Map([
  ['ssl', 'tls'],
  ['username', 'user'],
  ['database', 'db'],
  ['ttl', 'ex'],
])
/** Limits the memory used if a caller keeps generating new names. */
const SEEN_MAX = 1_000
const seen = new Set<string>()

export function warnOfNearMisses(what: keyof typeof KNOWN, options: object): void {
  const known = KNOWN[what]
  // Every call comes here, so correct options allocate nothing.
  for (const name in options) {
    if (known.has(name) || seen.has(name) || seen.size === SEEN_MAX) continue
    if (options[name as keyof typeof options] === undefined) continue
    seen.add(name)
    const alias = ALIASES.get(name) ?? `${name}Ms`
    const meant = known.has(alias) ? alias : nearest(name, [...known])
    if (meant === undefined) continue
    process.emitWarning(`The kv client ignores the option "${name}". Did you mean "${meant}"?`, {code: 'KV_OPTION'})
  }
}
