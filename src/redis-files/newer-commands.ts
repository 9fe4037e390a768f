/**
 * Commands that Redis 8 writes to its replicas and append-only files, and kv lacks. Each is rewritten or dropped so as
 * to give the same keys as an RDB of that server would: a stream loses its idempotent producers, and a roaring
 * bitmap is a string.
 */
import type {Request} from '../resp/request.ts'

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

const bitroarop = (args: Buffer[]): Buffer[] => args.with(0, Buffer.from('BITOP'))

const REWRITES: ReadonlyMap<string, (args: Buffer[]) => Buffer[] | null> = new Map(
  Object.entries({xadd, bitroarop, bitconvert: () => null, xcfgset: () => null, xidmprecord: () => null}),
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
