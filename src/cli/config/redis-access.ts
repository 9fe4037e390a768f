/** Redis' directives about passwords and users. */
import {passwordHash} from '../../base/native/password-hash.ts'
import {DEFAULT_USER} from '../../base/user-names.ts'
import {configError, onlyArgument, type Directive} from './config-file.ts'
import type {FileValues} from './file-values.ts'

/** The rules of the user `default` before anybody changes it, apart from its password. */
const STOCK_RULES = ['on', '~*', '&*', '+@all']
const OPTIONAL_STOCK_RULES = ['sanitize-payload', 'alldbs']

/** Errors: E_CONFIG. */
export function readAccess(values: FileValues): void {
  const source = values.last('requirepass', 'password-file')
  if (source?.name === 'requirepass') {
    const text = onlyArgument(source)
    values.flags.delete('password-file')
    if (text !== '') values.password = {text, origin: source.origin}
  }
  for (const directive of [...values.all('role'), ...values.all('user')]) {
    const [name, ...words] = directive.args
    if (name === undefined) throw configError(directive, `${directive.name} needs a name and rules`)
    const rules = words.map((word) => ruleOf(word, directive))
    if (name === DEFAULT_USER && isStock(rules, values.password?.text)) continue
    // Users are kept with one character for each byte.
    const line = Buffer.from([directive.name, ruleOf(name, directive), ...rules].join(' ')).toString('latin1')
    values.users.push({line, origin: directive.origin})
  }
}

/** A password becomes its hash here, so no later message can show it. */
function ruleOf(word: string, directive: Directive): string {
  if (/^[<>]/.test(word)) return (word.startsWith('>') ? '#' : '!') + passwordHash(word.slice(1))
  if (!/\s/.test(word) || /^\([^\r\n]*\)$/.test(word)) return word
  throw configError(directive, "a user's name and rules cannot contain spaces")
}

/**
 * CONFIG REWRITE appends a line for `default` that repeats requirepass, or says `nopass`. Without that line the user
 * keeps following the node's password, and a requirepass that was added later takes effect.
 */
function isStock(rules: readonly string[], password: string | undefined): boolean {
  const logins = ['nopass', ...(password === undefined ? [] : [`#${passwordHash(password)}`])]
  const others = rules.filter((rule) => !STOCK_RULES.includes(rule) && !OPTIONAL_STOCK_RULES.includes(rule))
  return STOCK_RULES.every((rule) => rules.includes(rule)) && others.length === 1 && logins.includes(others[0]!)
}
