/**
 * HRANDFIELD: random fields of a hash.
 *
 * A positive count returns distinct fields, or all of them if the hash has no more. If many are wanted, it uses
 * selection sampling (Knuth, The Art of Computer Programming 2, algorithm S). Otherwise it draws random fields until it
 * has enough distinct ones. A negative count returns fields that may repeat. Long requests run as jobs (jobs-hash.ts).
 */
import {REQUEST_ARGS_MAX} from '../../../constants.ts'
import {ERR_NOT_INTEGER, ERR_SYNTAX} from '../../execution/context.ts'
import {Change} from '../../../record/codec.ts'
import {isLarge} from '../../storage/keyspace/node.ts'
import {FieldPicker} from './field-picker.ts'
import {startFields, startPicks} from './jobs-hash.ts'
import {openHashToRead} from './hash-access.ts'
import {INT64_MAX} from '../../../base/numbers.ts'
import type {FieldsOptions} from './jobs-hash.ts'
import type {PartVisitor} from '../../storage/types/type.ts'
import type {Context} from '../../execution/context.ts'

const ERR_RANGE = 'ERR value is out of range'
/** The largest negative count that is accepted. Redis has no limit, and goes on until it runs out of memory. */
const REPEATED_MAX = REQUEST_ARGS_MAX
/** If more than 1 / WALK_SHARE of the fields are wanted, the whole hash is walked. */
const WALK_SHARE = 3
/** The most fields that are picked at random in one step. For more it is better to walk the hash. */
const PICKED_MAX = 500
/** Picks for each wanted field, where fields may have expired. If they are not enough, the hash is walked. */
const PICKS_PER_FIELD = 4

export function hrandfield(c: Context): void {
  if (c.argc === 2) return giveOne(c)
  const count = c.int64(2)
  if (count === null) return c.fail(ERR_NOT_INTEGER)
  if (count < -INT64_MAX) return c.fail(`${ERR_RANGE}, value must between -${INT64_MAX} and ${INT64_MAX}`)
  if (c.argc > 4 || (c.argc === 4 && !c.is(3, 'WITHVALUES'))) return c.fail(ERR_SYNTAX)
  const hasValues = c.argc === 4
  if (hasValues && (count > INT64_MAX / 2n || count < -INT64_MAX / 2n)) return c.fail(ERR_RANGE)
  if (!openHashToRead(c)) return
  if (c.node === 0 || count === 0n) return c.out.array(0)
  if (count < -REPEATED_MAX) return c.fail(ERR_RANGE)
  const options = fieldsOptions(Math.abs(Number(count)), hasValues)
  if (count < 0n) startPicks(c, options)
  else giveDifferent(c, options)
}

function fieldsOptions(wanted: number, hasValues: boolean): FieldsOptions {
  return {
    wanted,
    head: (out, count) => out.array(hasValues && out.proto === 2 ? count * 2 : count),
    write: (out, field) => {
      if (hasValues && out.proto === 3) out.array(2)
      out.bulk(field.part, field.partOff, field.partLen)
      if (hasValues) out.bulk(field.value, field.valueOff, field.valueLen)
    },
  }
}

function giveOne(c: Context): void {
  if (!openHashToRead(c)) return
  const isGiven =
    c.node !== 0 && new FieldPicker(c).pick((field) => c.out.bulk(field.part, field.partOff, field.partLen))
  if (!isGiven) c.out.null()
}

function giveDifferent(c: Context, options: FieldsOptions): void {
  const {out} = c
  const {hashes} = c.types
  if (!isLarge(c.keyspace.memory, c.node)) return giveOfPacked(c, options)
  const count = hashes.count(c.node)
  if (options.wanted > PICKED_MAX || options.wanted * WALK_SHARE > count) return startFields(c, options)
  // Only fields without an expiry are certainly there.
  if (options.wanted * WALK_SHARE > count - hashes.expiring(c.node)) return giveOfExpiring(c, options)
  options.head(out, options.wanted)
  const seen = new Set<string>()
  const picker = new FieldPicker(c)
  while (seen.size < options.wanted) {
    picker.pick((field) => {
      const name = field.part.toString('latin1', field.partOff, field.partOff + field.partLen)
      if (seen.has(name)) return
      seen.add(name)
      options.write(out, field)
    })
  }
}

/** Any number of the fields may have expired, so nothing is written until enough live ones are found. */
function giveOfExpiring(c: Context, options: FieldsOptions): void {
  const found = new Map<string, Change>()
  const keep: PartVisitor = ({part, partOff, partLen, value, valueOff, valueLen}) => {
    const copy = new Change()
    copy.setPart(Buffer.from(part.subarray(partOff, partOff + partLen)), 0, partLen)
    copy.setValue(Buffer.from(value.subarray(valueOff, valueOff + valueLen)), 0, valueLen)
    found.set(copy.part.toString('latin1'), copy)
  }
  const picker = new FieldPicker(c)
  for (let i = 0; i < options.wanted * PICKS_PER_FIELD && found.size < options.wanted; i++) picker.pick(keep, 1)
  if (found.size === options.wanted) {
    options.head(c.out, found.size)
    for (const field of found.values()) options.write(c.out, field)
    return
  }
  // The picks deleted expired fields, perhaps the last one.
  c.node = c.peek(1)
  if (c.node === 0) c.out.array(0)
  else startFields(c, options)
}

/** The fields of a packed hash do not expire. */
function giveOfPacked(c: Context, options: FieldsOptions): void {
  let left = c.types.hashes.count(c.node)
  let wanted = Math.min(options.wanted, left)
  options.head(c.out, wanted)
  const give: PartVisitor = (field) => {
    if (c.engine.chance() * left-- >= wanted) return
    wanted--
    options.write(c.out, field)
  }
  c.types.hashes.each(c.node, new Change(), give)
}
