/** How MONITOR and SLOWLOG show requests: text that is safe to print, and no secrets. */
import {untagKeys} from '../command/tagging.ts'
import {copyRequest, Request} from '../../../resp/request.ts'
import type {CommandTable} from '../command/command-table.ts'

const SHOWN_SECRET = '(redacted)'
/**
 * Settings whose values are redacted. This includes settings that kv refuses, because a client may still send a
 * password for them.
 */
const SECRET_SETTINGS = [
  ...['requirepass', 'masterauth', 'masteruser', 'primaryauth', 'primaryuser'],
  ...['tls-key-file-pass', 'tls-client-key-file-pass'],
]
/**
 * A MONITOR line is truncated here, unlike in Redis. Each monitor gets a copy in memory, and a request may have a
 * gigabyte.
 */
const LINE_BYTES_MAX = 64 * 1024
const UNPRINTABLE = /[^ -~]|["\\]/g
const ESCAPES: Readonly<Record<number, string>> = {
  7: '\\a',
  8: '\\b',
  9: '\\t',
  10: '\\n',
  13: '\\r',
  34: '\\"',
  92: '\\\\',
}

/** The line that monitors get, as Redis writes it. */
export function monitorLine(unixMs: number, database: number, address: string, request: Request): string {
  const hidden = secretArguments(request)
  let line = `${(unixMs / 1000).toFixed(6)} [${Math.max(database, 0)} ${address}]`
  let left = LINE_BYTES_MAX
  for (let i = 0; i < request.argc; i++) {
    if (left <= 0) return `${line} ... (${request.argc - i} more arguments)`
    const length = request.len[i]!
    const shown = Math.min(length, left)
    left -= shown + 1
    line += hidden.has(i) ? ` "${SHOWN_SECRET}"` : ` ${quoted(request.buf, request.off[i]!, shown)}`
    if (shown < length) line += `... (${length - shown} more bytes)`
  }
  return line
}

/** The request as its client sent it, without database tags. The result shares the request's buffer. */
export function asSent(table: CommandTable, request: Request): Request {
  if (!request.isTagged) return request
  const {off, len} = request
  const sent = Object.assign(new Request(), request, {off: off.slice(), len: len.slice()})
  untagKeys(table.resolve(request)!, sent)
  return sent
}

/** Quotes and escapes the bytes like Redis' sdscatrepr. */
function quoted(bytes: Buffer, from: number, length: number): string {
  return `"${bytes.toString('latin1', from, from + length).replace(UNPRINTABLE, escaped)}"`
}

function escaped(character: string): string {
  const code = character.charCodeAt(0)
  return ESCAPES[code] ?? `\\x${code.toString(16).padStart(2, '0')}`
}

/** A copy of the request with its passwords redacted, or the request itself if it has none. */
export function withoutSecrets(request: Request): Request {
  const hidden = secretArguments(request)
  if (hidden.size === 0) return request
  const shown = copyRequest(request)
  const end = shown.buf.length
  shown.buf = Buffer.concat([shown.buf, Buffer.from(SHOWN_SECRET)])
  for (const i of hidden) {
    shown.off[i] = end
    shown.len[i] = SHOWN_SECRET.length
  }
  return shown
}

/**
 * The indexes of the arguments to redact: those of AUTH, the AUTH options of HELLO and MIGRATE, a user's rules, a
 * migration's login, and passwords in CONFIG SET.
 */
function secretArguments(request: Request): ReadonlySet<number> {
  const hidden = new Set<number>()
  if (isWord(request, 0, 'kvfollow') && request.argc > 3 && isWord(request, 1, 'report')) hidden.add(3)
  if (isWord(request, 0, 'auth')) for (let i = 1; i < request.argc; i++) hidden.add(i)
  if (isWord(request, 0, 'acl') && (isWord(request, 1, 'setuser') || isWord(request, 1, 'dryrun')))
    for (let i = 3; i < request.argc; i++) hidden.add(i)
  if (isWord(request, 0, 'hello')) {
    for (let i = 2; i < request.argc; i++) if (isWord(request, i, 'auth')) hidden.add(i + 1).add(i + 2)
  }
  for (let i = 6; isWord(request, 0, 'migrate') && i < request.argc && !isWord(request, i, 'keys'); i++) {
    if (isWord(request, i, 'auth')) hidden.add(++i)
    else if (isWord(request, i, 'auth2')) hidden.add(++i).add(++i)
  }
  if (isWord(request, 0, 'config') && isWord(request, 1, 'set')) {
    for (let i = 2; i < request.argc; i += 2) {
      if (SECRET_SETTINGS.some((name) => isWord(request, i, name))) hidden.add(i + 1)
    }
  }
  return hidden
}

function isWord(request: Request, i: number, word: string): boolean {
  if (i >= request.argc || request.len[i] !== word.length) return false
  const from = request.off[i]!
  return request.buf.toString('latin1', from, from + word.length).toLowerCase() === word
}
