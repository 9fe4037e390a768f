/** PFDEBUG and PFSELFTEST, which test suites use. */
import {OP_SET_RANGE} from '../../../record/op.ts'
import {startSteps} from '../../execution/running/generator-job.ts'
import {applyEdit} from '../string/string-patch.ts'
import {ERR_CORRUPT, hyperLogLogOf} from './access.ts'
import {HEADER_BYTES, isDense, readDense, registersOf, runBytes, runLength, runValue} from './format.ts'
import {REGISTERS, estimate, observe} from './registers.ts'
import {Sketch} from './sketch.ts'
import type {Context} from '../../execution/context.ts'

const SELF_TEST_ELEMENTS = 10_000
const SELF_TEST_COST = 4
/** Six standard errors. */
const ERROR_MAX = (6 * 1.04) / Math.sqrt(REGISTERS)

export function pfdebug(c: Context): void {
  const node = c.lookup(2)
  if (node === 0) return c.fail('ERR The specified key does not exist')
  const value = hyperLogLogOf(c, node)
  if (value === null) return
  if (c.is(1, 'ENCODING')) return c.out.simple(isDense(value) ? 'dense' : 'sparse')
  if (c.is(1, 'DECODE')) return decode(c, value)
  if (!c.is(1, 'TODENSE') && !c.is(1, 'GETREG')) return c.fail(`ERR Unknown PFDEBUG subcommand '${c.latin1(1)}'`)
  const sketch = new Sketch().open(value, 0)
  if (!sketch.makeDense()) return c.fail(ERR_CORRUPT)
  if (sketch.isChanged) applyEdit(c.engine, c.changeOf(2, node, OP_SET_RANGE), sketch.toEdit())
  if (c.is(1, 'TODENSE')) return c.out.integer(sketch.isChanged ? 1 : 0)
  const dense = sketch.value
  c.out.array(REGISTERS)
  for (let i = 0; i < REGISTERS; i++) c.out.integer(readDense(dense, i))
}

function decode(c: Context, value: Buffer): void {
  if (isDense(value)) return c.fail('ERR HLL encoding is not sparse')
  const runs: string[] = []
  for (let at = HEADER_BYTES; at < value.length; at += runBytes(value, at)) {
    const rank = runValue(value, at)
    const kind = rank > 0 ? `v:${rank},` : runBytes(value, at) === 1 ? 'z:' : 'Z:'
    runs.push(`${kind}${runLength(value, at)}`)
  }
  c.out.bulkString(runs.join(' '))
}

/** Counts numbers in a value and in plain registers. At each power of ten both must agree, and be near the truth. */
export function pfselftest(c: Context): void {
  const sketch = new Sketch().open(null, c.types.strings.sparseBytesMax)
  const plain = Buffer.alloc(REGISTERS)
  const element = Buffer.alloc(4)
  startSteps(c, {isReadOnly: true}, function* ({out}) {
    for (let count = 1, checkpoint = 1; count <= SELF_TEST_ELEMENTS; count++) {
      element.writeUInt32LE(count)
      const {index, rank} = observe(element, 0, element.length)
      sketch.raise(index, rank)
      plain[index] = Math.max(plain[index]!, rank)
      yield SELF_TEST_COST
      if (count < checkpoint) continue
      checkpoint *= 10
      const registers = registersOf(sketch.value)
      if (registers === null || !plain.equals(registers)) return out.error(`TESTFAILED wrong registers at ${count}`)
      const error = Math.abs(Number(estimate(registers)) - count)
      if (error > Math.ceil(count * ERROR_MAX)) return out.error(`TESTFAILED an error of ${error} at ${count}`)
    }
    out.ok()
  })
}
