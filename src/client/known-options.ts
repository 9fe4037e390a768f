/** A name that nobody reads does nothing, in silence: `{EX: 5}` would store a key for ever. */
import {ClientError} from './errors.ts'

/** Options that every call takes, or some do. */
const CALL = 'signal timeoutMs idempotent'
const SET = `ex px keepTtl nx xx get ${CALL}`
const KNOWN = {
  connect: namesOf('connectTimeoutMs replyTimeoutMs timeoutMs user password tls db backoff signal'),
  tls: namesOf('ca cert key servername'),
  set: namesOf(SET),
  // Each method is handed the options of its call as a whole.
  call: namesOf(
    `${SET} buffers sharded patterns bufferMax tries match count type waitMs from to rank reverse exclusive offset limit gt lt changed weights aggregate id maxSize minId after consumer minIdleMs`,
  ),
} as const

function namesOf(list: string): ReadonlySet<string> {
  return new Set(list.split(' '))
}

/** Errors: E_USAGE, with the name that was meant. */
export function refuseUnknownOptions(what: keyof typeof KNOWN, options: object): void {
  const known = KNOWN[what]
  // Each call comes here: what is as it should be makes nothing.
  for (const name in options) {
    if (known.has(name) || options[name as keyof typeof options] === undefined) continue
    const meant = [...known].find((one) => one.toLowerCase() === name.toLowerCase())
    const hint = meant === undefined ? `There are ${[...known].join(', ')}.` : `Write ${meant}.`
    throw new ClientError(
      'E_USAGE',
      'none',
      `There is no option "${name}"${what === 'call' ? '' : ` of ${what}`}.`,
      hint,
    )
  }
}
