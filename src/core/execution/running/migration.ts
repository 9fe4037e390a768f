/** Builds MIGRATE's requests to its target server, and interprets the replies. */
import {ERR_NOT_INTEGER, ERR_SYNTAX, type Context} from '../context.ts'
import type {ServerCall, ServerReplies} from '../host.ts'

export const ERR_MIGRATION_CUT =
  'IOERR a master changed or paused while MIGRATE ran: the keys are kept, and may be on the target too'
export const ERR_BAD_PORT = 'IOERR error or timeout connecting to the client'
const ERR_KEY_AND_KEYS = 'ERR When using MIGRATE KEYS option, the key argument must be set to the empty string'
/** Redis uses this timeout if the given one is 0 or less. */
const TIMEOUT_MS_DEFAULT = 1000
const PORT_MAX = 65_535
const CRLF = Buffer.from('\r\n')

export interface Migration {
  /** Null if the port is not valid. Redis says so only if there is a key to send. */
  readonly target: Omit<ServerCall, 'bytes' | 'replies'> | null
  readonly isCopy: boolean
  /** The requests before the first RESTORE. */
  readonly opening: readonly Buffer[][]
  /** The request for one key. `ttl` is in ms, or 0 if the key does not expire. */
  readonly restore: (name: Buffer, ttl: number, payload: readonly Buffer[]) => Buffer[]
}

/** Returns the error if the arguments are not valid. */
export function readMigration(c: Context): Migration | string {
  let [isCopy, isReplace, login] = [false, false, [] as Buffer[]]
  for (let i = 6; i < c.argc; i++) {
    const words = c.is(i, 'AUTH') ? 1 : c.is(i, 'AUTH2') ? 2 : 0
    if (c.is(i, 'KEYS') && c.request.len[3] !== 0) return ERR_KEY_AND_KEYS
    if (c.is(i, 'KEYS')) break
    if (c.is(i, 'COPY')) isCopy = true
    else if (c.is(i, 'REPLACE')) isReplace = true
    else if (words === 0 || i + words >= c.argc) return ERR_SYNTAX
    else login = Array.from({length: words}, () => c.copy(++i))
  }
  const [port, db, timeout] = [c.integer(2), c.index(4), c.index(5)]
  if (Number.isNaN(db + timeout)) return ERR_NOT_INTEGER
  const identity = login.map((word) => word.toString('hex')).join()
  const timeoutMs = timeout > 0 ? timeout : TIMEOUT_MS_DEFAULT
  const command = c.database === null ? 'RESTORE-ASKING' : 'RESTORE'
  return {
    target: port > 0 && port <= PORT_MAX ? {host: c.text(1), port, timeoutMs, identity} : null,
    isCopy,
    opening: [...(login.length > 0 ? [encode('AUTH', ...login.map((word) => [word]))] : []), encode('SELECT', `${db}`)],
    restore: (name, ttl, payload) => encode(command, [name], `${ttl}`, payload, ...(isReplace ? ['REPLACE'] : [])),
  }
}

/** Encodes a request. Each argument is a string or a list of buffers. */
function encode(...args: (string | readonly Buffer[])[]): Buffer[] {
  const encoded = args.flatMap((arg) => {
    const pieces = typeof arg === 'string' ? [Buffer.from(arg)] : arg
    return [Buffer.from(`$${pieces.reduce((sum, {length}) => sum + length, 0)}\r\n`), ...pieces, CRLF]
  })
  return [Buffer.from(`*${args.length}\r\n`), ...encoded]
}

export function callOfTarget({target, opening}: Migration, restores: readonly Buffer[][]): ServerCall {
  return {...target!, bytes: [...opening, ...restores].flat(), replies: opening.length + restores.length}
}

/** `sent` has one entry for each RESTORE. Returns those whose keys must be deleted, and MIGRATE's error, if any. */
export function outcomeOf<Key>(
  {isCopy, opening}: Migration,
  {lines, failure}: ServerReplies,
  sent: readonly Key[],
): {readonly moved: Key[]; readonly error: string | null} {
  const refused = lines.findIndex((line) => !line.startsWith('+'))
  const keepsAll = isCopy || (refused >= 0 && refused < opening.length)
  const moved = keepsAll ? [] : sent.filter((_, i) => lines[opening.length + i]?.startsWith('+'))
  if (refused >= 0) return {moved, error: `ERR Target instance replied with error: ${lines[refused]!.slice(1)}`}
  return {moved, error: failure && `IOERR error or timeout ${failure}`}
}
