/**
 * Flags that several commands share. Amounts stay text until `amountOf` parses them, so that `--help` shows their
 * defaults as a user would type them (`10s`, `512mb`).
 */
import {Args, Flags} from '@oclif/core'
import {DEFAULT_PORT} from '../../constants.ts'
import {KvError} from '../../errors.ts'
import {cleanTyped} from '../../tools/text/pasted-text.ts'
import {parseBytes, parseCount, parseDurationMs} from '../../tools/text/units.ts'

const AMOUNTS = {
  bytes: {parse: parseBytes, what: 'a size', example: '512mb or 2gb'},
  count: {parse: parseCount, what: 'a number', example: '1000 or 100k'},
  milliseconds: {parse: parseDurationMs, what: 'a time', example: '5s, 250ms or 1h30m'},
} as const

/** Reads the amount typed for a flag, in the unit that is asked for. Errors: E_USAGE. */
export function amountOf(unit: keyof typeof AMOUNTS, flag: string, text: string): number {
  const {parse, what, example} = AMOUNTS[unit]
  const value = parse(text)
  if (value !== undefined) return value
  throw new KvError('E_USAGE', `--${flag} wants ${what} such as ${example}, not "${text}".`, numberHint(text))
}

/** A hint for ambiguous numbers, because commas and points have opposite meanings in different locales. */
function numberHint(text: string): string | undefined {
  if (/\d,\d/.test(text)) return `A fraction has a point, thousands have a comma: 1.5k, 1,500.`
  return /^\s*\d+\.\d{3}\s*$/.test(text)
    ? `Is it ${text.trim().replace('.', '')}? Write it without the point.`
    : undefined
}

const INTEGER = Flags.integer()

/** As `Flags.integer`, for a number as people type it: `1,000`, `1k`. Errors: those of oclif. */
export const wholeNumber = Flags.custom<number, {min?: number; max?: number}>({
  parse: (input, context, options) => {
    const typed = cleanTyped(input)
    const isNumber = /^(\d{1,3}([,_' ]\d{3})+|\d+)[kmg]?$/i.test(typed)
    return INTEGER.parse(isNumber ? String(parseCount(typed) ?? typed) : typed, context, options)
  },
})

/** The argument of the commands about one context. */
export const contextArg = {
  name: Args.string({
    required: true,
    ignoreStdin: true,
    parse: async (text) => cleanTyped(text),
    description: 'Name of the context.',
  }),
}

/** The flags for a command's login and TLS certificates. */
export const accessFlags = {
  user: Flags.string({env: 'KV_USER', helpValue: 'name', helpGroup: 'ACCESS', description: 'Log in as this user.'}),
  'password-file': Flags.string({
    helpValue: 'file',
    helpGroup: 'ACCESS',
    description: 'File that holds the password (first line). KV_PASSWORD does the same.',
  }),
  tls: Flags.boolean({
    env: 'KV_TLS',
    helpGroup: 'ACCESS',
    description: 'Connect with TLS. --ca and a rediss:// address imply it.',
  }),
  ca: Flags.string({
    env: 'KV_CA',
    helpValue: 'file',
    helpGroup: 'ACCESS',
    description: "The CA that signed the nodes' certificates. Default: the public CAs.",
  }),
  cert: Flags.string({env: 'KV_CERT', helpValue: 'file', helpGroup: 'ACCESS', description: 'The client certificate.'}),
  'cert-key': Flags.string({
    env: 'KV_CERT_KEY',
    helpValue: 'file',
    helpGroup: 'ACCESS',
    description: 'The private key of that certificate.',
  }),
}

/** How a command reaches the cluster: any node will do. */
export const connectFlags = {
  node: Flags.string({
    char: 'n',
    env: 'KV_NODE',
    default: `127.0.0.1:${DEFAULT_PORT}`,
    helpValue: 'host:port',
    description: 'Any node of the cluster.',
  }),
  context: Flags.string({
    env: 'KV_CONTEXT',
    helpValue: 'name',
    description: 'The context to use if no node is named (see kv context list).',
  }),
  ...accessFlags,
}

/** The flags of the commands that work with keys. */
export const databaseFlags = {
  db: wholeNumber({
    min: 0,
    helpValue: 'number',
    description: 'Use this database, through a standalone port. --node redis://host:port/3 names one, too.',
  }),
}

/** The flags with which `kv exec` and the console choose their keys. */
export const keyChoiceFlags = {
  ...databaseFlags,
  'cluster-keys': Flags.boolean({
    description: 'Use only the keys of the cluster port, under their stored names such as {3}foo.',
  }),
}
