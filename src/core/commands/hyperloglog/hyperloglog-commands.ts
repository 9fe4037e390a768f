/** PFADD, PFCOUNT and PFMERGE. Their values are strings to everything else. */
import {OP_SET_RANGE} from '../../../record/op.ts'
import {writeRefusal} from '../../execution/admission/redirects.ts'
import {isKeyTooLong} from '../shared/arguments.ts'
import {startSteps} from '../../execution/running/generator-job.ts'
import {withHandlers} from '../../execution/handlers.ts'
import {LockedKey} from '../../execution/running/locked-key.ts'
import {EVENT_STRING} from '../../storage/changes/events.ts'
import {applyEdit, editString, patchOf} from '../string/string-patch.ts'
import {ERR_CORRUPT, hyperLogLogOf} from './access.ts'
import {ESTIMATE_AT, HEADER_BYTES, STALE, STALE_AT, isDense, mergeInto, readDense, registersOf} from './format.ts'
import {pfdebug, pfselftest} from './hyperloglog-debug.ts'
import {HYPERLOGLOG_SPECS} from './hyperloglog-specs.ts'
import {REGISTERS, estimate, observe} from './registers.ts'
import {Sketch} from './sketch.ts'
import {stringBytes} from '../../storage/types/string/string-store.ts'
import type {CommandSpec} from '../../execution/command/command.ts'
import type {CommandPort, Context} from '../../execution/context.ts'
import type {ReplyHead, Steps} from '../../execution/running/generator-job.ts'

/** Costs in a job's budget: merging all registers of a value, and finding one register in the sparse encoding. */
const MERGE_COST = 100
const SPARSE_COST = 8

/** One sketch that every PFADD reuses. */
const added = new Sketch()

function pfadd(c: Context): void {
  if (isKeyTooLong(c, 1)) return
  const node = c.lookup(1)
  const value = node === 0 ? null : hyperLogLogOf(c, node)
  if (node !== 0 && value === null) return
  const {buf, off, len} = c.request
  const {sparseBytesMax} = c.types.strings
  // Most elements do not change a dense value, which then need not be copied.
  let sketch = value !== null && isDense(value) ? null : added.open(value, sparseBytesMax)
  for (let i = 2; i < c.argc; i++) {
    const {index, rank} = observe(buf, off[i]!, len[i]!)
    if (sketch === null && readDense(value!, index) >= rank) continue
    sketch ??= added.open(value, sparseBytesMax)
    if (!sketch.raise(index, rank)) return c.fail(ERR_CORRUPT)
  }
  if (!sketch?.isChanged) return c.out.integer(0)
  added.markStale()
  editString(c, node, added.toEdit(), 'pfadd', (out) => out.integer(1))
}

function pfcount(c: Context): void {
  if (c.argc === 2) return countOne(c)
  const sources = sourcesOf(c)
  if (sources === null) return
  startSteps(c, {isReadOnly: true}, () => countUnion(sources))
}

function* countUnion(sources: readonly LockedKey[]): Steps<ReplyHead> {
  const union = yield* unionOf(sources)
  if (union === null) return (out) => out.error(ERR_CORRUPT)
  const count = estimate(union.registers)
  return (out) => out.bigint(count)
}

function countOne(c: Context): void {
  const node = c.lookupRead(1)
  if (node === 0) return c.out.integer(0)
  const value = hyperLogLogOf(c, node)
  if (value === null) return
  if ((value[STALE_AT]! & STALE) === 0) return c.out.bigint(value.readBigInt64LE(ESTIMATE_AT))
  const registers = registersOf(value)
  if (registers === null) return c.fail(ERR_CORRUPT)
  const count = estimate(registers)
  c.out.bigint(count)
  // GET shows the cached estimate, so storing it is a change with a record. Only a master that may write now stores it.
  const mayWrite = c.effects.mayExpire(c.bucket, node) && writeRefusal(c.engine, c.bucket) === null
  if (!mayWrite && !c.session.isOfOtherServer) return
  c.scratch.writeBigInt64LE(count)
  const patches = [patchOf(ESTIMATE_AT, c.scratch, 0, HEADER_BYTES - ESTIMATE_AT)]
  applyEdit(c.engine, c.changeOf(1, node, OP_SET_RANGE), {length: value.length, patches})
}

function pfmerge(c: Context): void {
  if (isKeyTooLong(c, 1)) return
  const sources = sourcesOf(c)
  if (sources === null) return
  const {engine} = c
  const target = new LockedKey(c, 1)
  startSteps(c, {isReadOnly: false}, () => storeUnion(engine, target, sources))
}

/** The target is among the sources, if it exists. */
function* storeUnion(engine: CommandPort, target: LockedKey, sources: readonly LockedKey[]): Steps<ReplyHead> {
  const {memory, types} = engine.keyspace
  const union = yield* unionOf(sources)
  if (union === null) return (out) => out.error(ERR_CORRUPT)
  const node = target.find()
  const sketch = new Sketch().open(node === 0 ? null : stringBytes(memory, node), types.strings.sparseBytesMax)
  for (let i = 0; i < REGISTERS && !union.hasDense && !sketch.isDense; i++) {
    if (union.registers[i] === 0) continue
    if (!sketch.raise(i, union.registers[i]!)) return (out) => out.error(ERR_CORRUPT)
    yield SPARSE_COST
  }
  if (union.hasDense || sketch.isDense) sketch.setDense(union.registers)
  sketch.markStale()
  target.find()
  applyEdit(engine, target.change, sketch.toEdit())
  target.notify(EVENT_STRING, 'pfadd')
  return (out) => out.ok()
}

/** The command's keys that exist; null if an error was written. */
function sourcesOf(c: Context): LockedKey[] | null {
  const sources: LockedKey[] = []
  for (let i = 1; i < c.argc; i++) {
    const node = c.lookupRead(i)
    if (node === 0) continue
    if (hyperLogLogOf(c, node) === null) return null
    sources.push(new LockedKey(c, i))
  }
  return sources
}

/** Null if a source is corrupt. */
function* unionOf(sources: readonly LockedKey[]): Steps<{registers: Uint8Array; hasDense: boolean} | null> {
  const registers = new Uint8Array(REGISTERS)
  let hasDense = false
  for (const source of sources) {
    const value = stringBytes(source.effects.keyspace.memory, source.find())
    if (!mergeInto(registers, value)) return null
    hasDense ||= isDense(value)
    yield MERGE_COST
  }
  return {registers, hasDense}
}

export const HYPERLOGLOG_COMMANDS: readonly CommandSpec[] = withHandlers(HYPERLOGLOG_SPECS, {
  pfadd,
  pfcount,
  pfmerge,
  pfdebug,
  pfselftest,
})
