/**
 * Finds the passwords in a typed command, so that they are not stored or shown. The rule looks at every word and not at
 * the command's name, so no prefix such as `on all`, `watch 1` or `kv exec --db 1` can hide one. A harmless line that
 * matches only misses its place in the history.
 */
import {nearest} from '../../base/suggest.ts'

const SETTINGS = ['requirepass', 'masterauth', 'primaryauth']
/** Words that stand before a password: AUTH, `requirepass`, `masterauth`, `--pass`, `KV_PASSWORD=`, SETUSER. */
const BEFORE_PASSWORD = /pass|secret|setuser|auth2?$/
/** Names of keys, paths, and flags that name a file. */
const HARMLESS = /[:/]|[-_]file$/
/** Also splits Lua and shell text, as in `redis.call('auth', ...)`. */
const BETWEEN_WORDS = /[\s"'`\\(),;=|]+/

/** `line`: any text that a user has typed. */
export function mayHavePassword(line: string): boolean {
  const words = line.toLowerCase().split(BETWEEN_WORDS)
  if (words.some((word) => BEFORE_PASSWORD.test(word) && !HARMLESS.test(word))) return true
  // A line with a typo fails, and the user then types it again with the same password.
  if (words.includes('config') && words.some((word) => word.length < 20 && nearest(word, SETTINGS))) return true
  if (/\bhello\s+\d\s+(?!setname\b)\S/i.test(line)) return true
  // The rules of ACL and `kv user set` that add or remove a password or its hash.
  if (words.some((word) => word === 'user' || word === 'acl') && words.some((word) => /^[<>#!]./.test(word)))
    return true
  return (words.includes('-a') && words.some((word) => word.endsWith('-cli'))) || hasLogin(line)
}

/** True for `redis://user:password@host`, also without its scheme or user. */
function hasLogin(line: string): boolean {
  const scheme = line.indexOf('://')
  return (
    (scheme >= 0 && line.includes('@', scheme)) || line.split(/\s/).some((word) => /^[^:@]*:[^@]+@.*:\d/.test(word))
  )
}

/** Every user of the machine can read the arguments of a process, until it gives itself another title. */
export function hideArguments(argv: readonly string[]): void {
  if (mayHavePassword(argv.join(' '))) process.title = `kv ${argv[0]}`
}
