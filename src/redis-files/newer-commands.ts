/**
 * Commands that Redis 8 writes to its replicas and append-only files, and kv lacks. Each is rewritten or dropped so as
 * to give the same keys as an RDB of that server would: a stream loses its idempotent producers, and an entry that
 * XNACK gave back belongs to a consumer with an empty name.
 */
import type {Request} from '../resp/request.ts'

const DELIVERIES_MAX = '9223372036854775807'
/** Options of XADD that come before its id, and the number of arguments that follow each. */
const XADD_OPTIONS: ReadonlyMap<string, number> = new Map(
  Object.entries({NOMKSTREAM: 0, KEEPREF: 0, DELREF: 0, ACKED: 0, MAXLEN: 1, MINID: 1, LIMIT: 1, IDMPAUTO: 1, IDMP: 2}),
)

const wordOf = (arg: Buffer | undefined): string => arg?.toString('latin1', 0, 32).toUpperCase() ?? ''

function xadd(args: Buffer[]): Buffer[] {
  for (let i = 2, word = wordOf(args[i]); XADD_OPTIONS.has(word); word = wordOf(args[i])) {
    const length = 1 + XADD_OPTIONS.get(word)!
    if (word.startsWith('IDMP')) return args.toSpliced(i, length)
    i += length + Number(/^M/.test(word) && /^[=~]$/.test(wordOf(args[i + 1])))
  }
  return args
}

/** XNACK key group SILENT|FAIL|FATAL IDS count id... [RETRYCOUNT n] [FORCE]. SILENT takes one delivery back. */
function xnack(args: Buffer[]): Buffer[] {
  const at = args.findIndex((arg, i) => i > 3 && wordOf(arg) === 'IDS')
  const end = at + 2 + Number(wordOf(args[at + 1]))
  if (at < 0 || !(end <= args.length)) return args
  const fatal = wordOf(args[3]) === 'FATAL' ? ['RETRYCOUNT', DELIVERIES_MAX] : []
  const options = [
    'TIME',
    '0',
    'JUSTID',
    'KVNACK',
    wordOf(args[3]) === 'SILENT' ? '1' : '0',
    ...fatal,
    ...args.slice(4, at),
    ...args.slice(end),
  ]
  const words = ['XCLAIM', args[1]!, args[2]!, '', '0', ...args.slice(at + 2, end), ...options]
  return words.map((word) => Buffer.from(word))
}

const REWRITES: ReadonlyMap<string, (args: Buffer[]) => Buffer[] | null> = new Map(
  Object.entries({xadd, xnack, xcfgset: () => null, xidmprecord: () => null}),
)

/** `name`: in lower case. */
export function isRewritten(name: string): boolean {
  return REWRITES.has(name)
}

/** The command for kv; null: none is needed. */
export function rewritten(name: string, args: Buffer[]): Buffer[] | null {
  return REWRITES.get(name)!(args)
}

/** Views of the request's bytes. */
export function argumentsOf({argc, buf, off, len}: Request): Buffer[] {
  return Array.from({length: argc}, (_, i) => buf.subarray(off[i], off[i]! + len[i]!))
}
