/** Bitmap commands: SETBIT GETBIT BITCOUNT BITPOS BITOP. BITFIELD is in bit-field.ts. */
import {isKeyTooLong} from '../shared/arguments.ts'
import {ERR_NOT_INTEGER, ERR_SYNTAX, ERR_WRONG_TYPE} from '../../execution/context.ts'
import {withHandlers} from '../../execution/handlers.ts'
import {pageBytes, valueLength, valueOffset} from '../../storage/keyspace/node.ts'
import {ERR_OFFSET, bitfield, bitfieldRo} from './bit-field.ts'
import {BIT_SPECS} from './bit-specs.ts'
import {AND, ANDOR, DIFF, DIFF1, NOT, ONE, OR, XOR, setsFirstApart} from '../../storage/types/string/bits.ts'
import {startSteps} from '../../execution/running/generator-job.ts'
import {LockedKey} from '../../execution/running/locked-key.ts'
import {countRange, findBit, joinStrings} from './jobs-bits.ts'
import {isString} from '../string/string-access.ts'
import {editString, patchOf} from '../string/string-patch.ts'
import type {CommandSpec} from '../../execution/command/command.ts'
import type {Context} from '../../execution/context.ts'
import type {BitRange} from './jobs-bits.ts'

/**
 * Parses argument `i` as a bit offset. Writes the error and returns NaN if it is invalid or beyond the longest string.
 */
function bitOffset(c: Context, i: number): number {
  const offset = c.integer(i)
  if (offset >= 0 && offset < c.stringBytesMax * 8) return offset
  c.fail(ERR_OFFSET)
  return Number.NaN
}

function setbit(c: Context): void {
  if (isKeyTooLong(c, 1)) return
  const offset = bitOffset(c, 2)
  if (Number.isNaN(offset)) return
  const bit = c.integer(3)
  if (bit !== 0 && bit !== 1) return c.fail('ERR bit is not an integer or out of range')
  const node = c.lookup(1)
  if (node !== 0 && !isString(c, node)) return c.fail(ERR_WRONG_TYPE)
  const {memory} = c.keyspace
  const byte = Math.floor(offset / 8)
  const mask = 0x80 >> (offset & 7)
  const before = node === 0 ? 0 : valueLength(memory, node)
  const old = byte < before ? pageBytes(memory, node)[valueOffset(memory, node) + byte]! : 0
  const was = (old & mask) === 0 ? 0 : 1
  if (byte < before && was === bit) return c.out.integer(was)
  c.scratch[0] = bit === 1 ? old | mask : old & ~mask
  const edit = {length: Math.max(before, byte + 1), patches: [patchOf(byte, c.scratch, 0, 1)]}
  editString(c, node, edit, 'setbit', (out) => out.integer(was))
}

function getbit(c: Context): void {
  const offset = bitOffset(c, 2)
  if (Number.isNaN(offset)) return
  const node = c.lookupRead(1)
  if (node === 0) return c.out.integer(0)
  if (!isString(c, node)) return c.fail(ERR_WRONG_TYPE)
  const {memory} = c.keyspace
  const byte = Math.floor(offset / 8)
  const value = byte < valueLength(memory, node) ? pageBytes(memory, node)[valueOffset(memory, node) + byte]! : 0
  c.out.integer((value >> (7 - (offset & 7))) & 1)
}

/**
 * Parses argument `i` as an index, which may be any int64. Writes the error and returns NaN if it is not an integer.
 */
function rangeIndex(c: Context, i: number): number {
  const value = c.int64(i)
  if (value !== null) return Number(value)
  c.fail(ERR_NOT_INTEGER)
  return Number.NaN
}

/** Parses BIT or BYTE, and returns the bits per unit. Writes the error and returns 0 if argument `i` is neither. */
function unitOf(c: Context, i: number): number {
  if (c.is(i, 'BIT')) return 1
  if (c.is(i, 'BYTE')) return 8
  c.fail(ERR_SYNTAX)
  return 0
}

/** Resolves `start` and `end` for a string of this many bytes. Null if the range is empty. */
function rangeOf(bytes: number, start: number, end: number, unit: number): BitRange | null {
  const total = (bytes * 8) / unit
  const first = Math.max(start < 0 ? total + start : start, 0)
  const last = Math.min(Math.max(end < 0 ? total + end : end, 0), total - 1)
  if (first > last) return null
  if (unit === 8) return {from: first, to: last, before: 0, after: 0}
  return {
    from: Math.floor(first / 8),
    to: Math.floor(last / 8),
    before: 0xff & ~(0xff >> (first & 7)),
    after: 0x7f >> (last & 7),
  }
}

function bitcount(c: Context): void {
  const {argc} = c
  if (argc > 5) return c.fail(ERR_SYNTAX)
  const start = argc === 2 ? 0 : rangeIndex(c, 2)
  if (Number.isNaN(start)) return
  const end = argc <= 3 ? -1 : rangeIndex(c, 3)
  if (Number.isNaN(end)) return
  const unit = argc === 5 ? unitOf(c, 4) : 8
  if (unit === 0) return
  const node = c.lookupRead(1)
  if (node !== 0 && !isString(c, node)) return c.fail(ERR_WRONG_TYPE)
  const isBackwards = start < 0 && end < 0 && start > end
  const range = node === 0 || isBackwards ? null : rangeOf(valueLength(c.keyspace.memory, node), start, end, unit)
  if (range === null) return c.out.integer(0)
  const key = new LockedKey(c, 1)
  startSteps(c, {isReadOnly: true}, (job) => countRange(job, key, range))
}

function bitpos(c: Context): void {
  const {argc} = c
  const bit = rangeIndex(c, 2)
  if (Number.isNaN(bit)) return
  if (bit !== 0 && bit !== 1) return c.fail('ERR The bit argument must be 1 or 0.')
  if (argc > 6) return c.fail(ERR_SYNTAX)
  const start = argc > 3 ? rangeIndex(c, 3) : 0
  if (Number.isNaN(start)) return
  const unit = argc === 6 ? unitOf(c, 5) : 8
  if (unit === 0) return
  const end = argc > 4 ? rangeIndex(c, 4) : -1
  if (Number.isNaN(end)) return
  const node = c.lookupRead(1)
  // A missing key counts as an endless run of zero bits.
  if (node === 0) return c.out.integer(bit === 1 ? -1 : 0)
  if (!isString(c, node)) return c.fail(ERR_WRONG_TYPE)
  const bytes = valueLength(c.keyspace.memory, node)
  const range = rangeOf(bytes, start, end, unit)
  if (range === null) return c.out.integer(-1)
  // Without an explicit end, the string counts as padded with zero bits.
  const otherwise = bit === 0 && argc < 5 ? bytes * 8 : -1
  const key = new LockedKey(c, 1)
  startSteps(c, {isReadOnly: true}, (job) => findBit(job, key, range, bit, otherwise))
}

const JOINS: readonly (readonly [word: string, how: number])[] = [
  ['AND', AND],
  ['OR', OR],
  ['XOR', XOR],
  ['NOT', NOT],
  ['DIFF', DIFF],
  ['DIFF1', DIFF1],
  ['ANDOR', ANDOR],
  ['ONE', ONE],
]

function bitop(c: Context): void {
  const [name, how] = JOINS.find(([word]) => c.is(1, word)) ?? []
  if (how === undefined) return c.fail(ERR_SYNTAX)
  if (how === NOT && c.argc !== 4) return c.fail('ERR BITOP NOT must be called with a single source key.')
  if (setsFirstApart(how) && c.argc < 5)
    return c.fail(`ERR BITOP ${name!} must be called with at least two source keys.`)
  if (isKeyTooLong(c, 2)) return
  const sources: LockedKey[] = []
  let bytes = 0
  for (let i = 3; i < c.argc; i++) {
    const node = c.lookupRead(i)
    if (node !== 0 && !isString(c, node)) return c.fail(ERR_WRONG_TYPE)
    if (node !== 0) bytes = Math.max(bytes, valueLength(c.keyspace.memory, node))
    sources.push(new LockedKey(c, i))
  }
  const target = new LockedKey(c, 2)
  startSteps(c, {isReadOnly: false}, (job) => joinStrings(job, target, how, sources, bytes))
}

export const BIT_COMMANDS: readonly CommandSpec[] = withHandlers(BIT_SPECS, {
  setbit,
  getbit,
  bitcount,
  bitpos,
  bitop,
  bitfield,
  bitfield_ro: bitfieldRo,
})
