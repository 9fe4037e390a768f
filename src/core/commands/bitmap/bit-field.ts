/** BITFIELD: numbers of 1 to 64 bits anywhere in a string. */
import {VALUE_BYTES_MAX} from '../../../constants.ts'
import {parseInt64} from '../../../base/numbers.ts'
import {isKeyTooLong, refuse} from '../shared/arguments.ts'
import {ERR_NOT_INTEGER, ERR_SYNTAX, ERR_WRONG_TYPE} from '../../execution/context.ts'
import {Draft} from '../string/draft.ts'
import {isString} from '../string/string-access.ts'
import {editString} from '../string/string-patch.ts'
import {stringBytes} from '../../storage/types/string/string-store.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'
import type {Context} from '../../execution/context.ts'

export const ERR_OFFSET = 'ERR bit offset is not an integer or out of range'
const ERR_TYPE = 'ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is.'
const HASH = 35
const MAX_OFFSET = BigInt(VALUE_BYTES_MAX) * 8n

type Overflow = 'WRAP' | 'SAT' | 'FAIL'
const OVERFLOWS: readonly Overflow[] = ['WRAP', 'SAT', 'FAIL']

interface Operation {
  readonly kind: 'get' | 'set' | 'incrby'
  readonly isSigned: boolean
  readonly bits: number
  readonly offset: number
  readonly value: bigint
  readonly overflow: Overflow
}

export function bitfield(c: Context): void {
  run(c, false)
}

export function bitfieldRo(c: Context): void {
  run(c, true)
}

function run(c: Context, isReadOnly: boolean): void {
  const operations = parse(c)
  if (operations === null) return
  const written = operations.filter(({kind}) => kind !== 'get')
  if (written.length === 0) return readAll(c, operations)
  if (isReadOnly) return c.fail('ERR BITFIELD_RO only supports the GET subcommand')
  const bytes = written.reduce((most, {offset, bits}) => Math.max(most, Math.ceil((offset + bits) / 8)), 0)
  if (bytes > c.stringBytesMax) return c.fail(ERR_OFFSET)
  if (!isKeyTooLong(c, 1)) writeAll(c, operations, bytes)
}

/** Null if an error was written. */
function parse(c: Context): Operation[] | null {
  const operations: Operation[] = []
  let overflow: Overflow = 'WRAP'
  for (let i = 2; i < c.argc;) {
    const left = c.argc - i - 1
    if (c.is(i, 'OVERFLOW') && left >= 1) {
      const found = OVERFLOWS.find((word) => c.is(i + 1, word))
      if (found === undefined) return refuse(c, 'ERR Invalid OVERFLOW type specified')
      overflow = found
      i += 2
      continue
    }
    const kind = c.is(i, 'GET') ? 'get' : c.is(i, 'SET') ? 'set' : c.is(i, 'INCRBY') ? 'incrby' : null
    const size = kind === 'get' ? 3 : 4
    if (kind === null || left < size - 1) return refuse(c, ERR_SYNTAX)
    const type = /^([iu])([1-9]\d?)$/.exec(c.latin1(i + 1))
    const bits = Number(type?.[2])
    const isSigned = type?.[1] === 'i'
    if (type === null || bits > (isSigned ? 64 : 63)) return refuse(c, ERR_TYPE)
    const offset = offsetOf(c, i + 2, bits)
    if (offset < 0) return refuse(c, ERR_OFFSET)
    const value = kind === 'get' ? 0n : c.int64(i + 3)
    if (value === null) return refuse(c, ERR_NOT_INTEGER)
    operations.push({kind, isSigned, bits, offset, value, overflow})
    i += size
  }
  return operations
}

/** Parses argument `i` as a bit offset, where `#n` means the n-th field of this width. -1 if it is invalid. */
function offsetOf(c: Context, i: number, bits: number): number {
  const {buf, off, len} = c.request
  const isCounted = len[i]! > 0 && buf[off[i]!] === HASH
  const skipped = isCounted ? 1 : 0
  const value = parseInt64(buf, off[i]! + skipped, len[i]! - skipped)
  const offset = value === null ? -1n : isCounted ? value * BigInt(bits) : value
  return offset >= 0n && offset < MAX_OFFSET ? Number(offset) : -1
}

function readAll(c: Context, operations: readonly Operation[]): void {
  const node = c.lookupRead(1)
  if (node !== 0 && !isString(c, node)) return c.fail(ERR_WRONG_TYPE)
  const draft = new Draft(stringBytes(c.keyspace.memory, node))
  const results = operations.map((operation) => read(draft, operation))
  reply(c.out, results)
}

function writeAll(c: Context, operations: readonly Operation[], bytes: number): void {
  const node = c.lookup(1)
  if (node !== 0 && !isString(c, node)) return c.fail(ERR_WRONG_TYPE)
  const before = stringBytes(c.keyspace.memory, node)
  const draft = new Draft(before)
  const grows = bytes > before.length
  // The string grows even if every operation fails.
  if (grows) draft.set(bytes - 1, 0)
  let changes = 0
  const results = operations.map((operation) => {
    const old = read(draft, operation)
    if (operation.kind === 'get') return old
    const fresh = resultOf(operation, old)
    if (fresh === null) return null
    if (fresh !== old || grows) changes++
    write(draft, operation, fresh)
    return operation.kind === 'set' ? old : fresh
  })
  if (changes === 0 && !grows) return reply(c.out, results)
  editString(c, node, draft.toEdit(), changes > 0 ? 'setbit' : null, (out) => reply(out, results))
}

function reply(out: ReplyWriter, results: readonly (bigint | null)[]): void {
  out.array(results.length)
  for (const result of results) {
    if (result === null) out.null()
    else if (Number.isSafeInteger(Number(result))) out.integer(Number(result))
    else out.bigint(result)
  }
}

/** The new value after SET or INCRBY. Null if it overflows and the mode is FAIL. */
function resultOf({kind, isSigned, bits, value, overflow}: Operation, old: bigint): bigint | null {
  const wanted = kind === 'set' ? (isSigned ? value : BigInt.asUintN(64, value)) : old + value
  const most = (1n << BigInt(isSigned ? bits - 1 : bits)) - 1n
  const least = isSigned ? -most - 1n : 0n
  if (wanted >= least && wanted <= most) return wanted
  if (overflow === 'FAIL') return null
  if (overflow === 'SAT') return wanted > most ? most : least
  return isSigned ? BigInt.asIntN(bits, wanted) : BigInt.asUintN(bits, wanted)
}

function read(draft: Draft, {isSigned, bits, offset}: Operation): bigint {
  const last = Math.floor((offset + bits - 1) / 8)
  let all = 0n
  for (let at = Math.floor(offset / 8); at <= last; at++) all = (all << 8n) | BigInt(draft.get(at))
  const value = all >> BigInt(7 - ((offset + bits - 1) & 7))
  return isSigned ? BigInt.asIntN(bits, value) : BigInt.asUintN(bits, value)
}

function write(draft: Draft, {bits, offset}: Operation, value: bigint): void {
  const last = Math.floor((offset + bits - 1) / 8)
  const behind = BigInt(7 - ((offset + bits - 1) & 7))
  let mask = ((1n << BigInt(bits)) - 1n) << behind
  let left = BigInt.asUintN(bits, value) << behind
  for (let at = last; mask > 0n; at--) {
    const ofByte = Number(mask & 0xffn)
    draft.set(at, (draft.get(at) & ~ofByte) | Number(left & 0xffn))
    mask >>= 8n
    left >>= 8n
  }
}
