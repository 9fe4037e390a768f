/**
 * The source of the vector kernel (search/vector/kernel.ts), as WebAssembly text. `npm run docs` compiles it into
 * search/vector/kernel-code.ts, so the package needs no compiler.
 *
 * A measuring function takes four rows at a time, which share the loads of the query. Hot path:
 * `npm run bench -- vectors`.
 */
import {KERNEL_BYTES_MAX, QUERY_AT, RESULTS_AT, ROW_HEAD_BYTES, WASM_PAGE_BYTES} from '../search/vector/layout.ts'

const LINE_BYTES = 64

const get = (name: string): string => `(local.get $${name})`
const set = (name: string, value: string): string => `(local.set $${name} ${value})`
const int = (value: number): string => `(i32.const ${value})`
const sum = (a: string, b: string): string => `(i32.add ${a} ${b})`
const eachRow = (line: (n: number) => string): string => [0, 1, 2, 3].map(line).join('\n')
const inRow = (n: number): string => sum(get(`row${n}`), get('i'))

/** Runs the body at least once, while the counter is below the limit. */
function loop(counter: string, step: number, limit: string, body: string): string {
  return `${set(counter, int(0))} (loop $${counter} ${body} ${set(counter, sum(get(counter), int(step)))}
    (br_if $${counter} (i32.lt_u ${get(counter)} ${limit})))`
}

function total(type: string, n: number): string {
  const lane = (place: number): string => `(${type}x4.extract_lane ${place} ${get(`sum${n}`)})`
  return `(${type}.add (${type}.add ${lane(0)} ${lane(1)}) (${type}.add ${lane(2)} ${lane(3)}))`
}

function similarity(n: number, product: string): string {
  const head = (offset: number): string => `(f32.load offset=${offset} ${get(`row${n}`)})`
  return `(f32.sub (f32.mul (f32.mul ${product} ${head(0)}) ${get('scale')}) (f32.add ${head(4)} ${get('bias')}))`
}

function eachGroup(body: string): string {
  const address = (n: number): string =>
    sum(get('first'), `(i32.mul ${get('stride')} (i32.load offset=${4 * n} ${get('group')}))`)
  return loop('group', 16, `(i32.shl ${get('count')} ${int(2)})`, eachRow((n) => set(`row${n}`, address(n))) + body)
}

/** WebAssembly has no prefetch. One load from each cache line of all rows lets the misses overlap. */
const WARM = `${eachGroup(
  loop(
    'i',
    LINE_BYTES,
    sum(get('bytes'), int(ROW_HEAD_BYTES)),
    eachRow((n) => set('warm', sum(get('warm'), `(i32.load ${inRow(n)})`))),
  ),
)} (i32.store ${int(RESULTS_AT)} ${get('warm')})`

function measure(name: string, query: string, added: (n: number) => string, result: (n: number) => string): string {
  return `(func (export "${name}")
    (param $count i32) (param $first i32) (param $stride i32) (param $bytes i32) (param $scale f32) (param $bias f32)
    (local $group i32) (local $i i32) (local $warm i32) (local $a v128) (local $b v128)
    ${eachRow((n) => `(local $row${n} i32) (local $sum${n} v128)`)}
    ${WARM}
    ${eachGroup(`
      ${eachRow((n) => set(`sum${n}`, '(v128.const i32x4 0 0 0 0)'))}
      ${loop('i', 16, get('bytes'), query + eachRow((n) => set(`sum${n}`, added(n))))}
      ${eachRow((n) => `(f32.store offset=${RESULTS_AT + 4 * n} ${get('group')} ${result(n)})`)}`)})`
}

const inQuery = (half: number): string => `offset=${QUERY_AT + 16 * half} (i32.shl ${get('i')} ${int(1)})`
const codes = (n: number, offset: number): string => `(v128.load8x8_s offset=${offset} ${inRow(n)})`
const floats = (n: number): string => `(v128.load offset=${ROW_HEAD_BYTES} ${inRow(n)})`
const FLOAT_QUERY = set('a', `(v128.load offset=${QUERY_AT} ${get('i')})`)

/** Two of the 32-bit floats at this address, as doubles. */
const doubles = (name: string): string => `(f64x2.promote_low_f32x4 (v128.load64_zero ${sum(get(name), get('i'))}))`
const FACTORS = [
  ['a', 'a'],
  ['a', 'b'],
  ['b', 'b'],
  ['gap', 'gap'],
] as const
const EXACT_SUMS = `(func (export "exactSums") (param $first i32) (param $second i32) (param $bytes i32)
  (local $i i32) (local $a v128) (local $b v128) (local $gap v128) ${eachRow((n) => `(local $sum${n} v128)`)}
  ${loop(
    'i',
    8,
    get('bytes'),
    `
    ${set('a', doubles('first'))} ${set('b', doubles('second'))} ${set('gap', `(f64x2.sub ${get('a')} ${get('b')})`)}
    ${eachRow((n) => set(`sum${n}`, `(f64x2.add ${get(`sum${n}`)} (f64x2.mul ${FACTORS[n]!.map(get).join(' ')}))`))}`,
  )}
  ${eachRow((n) => `(v128.store ${int(16 * n)} ${get(`sum${n}`)})`)})`

export const KERNEL_TEXT = `(module
  (memory (export "memory") 1 ${KERNEL_BYTES_MAX / WASM_PAGE_BYTES} shared)
  ${measure(
    'codeProducts',
    set('a', `(v128.load ${inQuery(0)})`) + set('b', `(v128.load ${inQuery(1)})`),
    (n) => `(i32x4.add ${get(`sum${n}`)} (i32x4.add
      (i32x4.dot_i16x8_s ${get('a')} ${codes(n, ROW_HEAD_BYTES)})
      (i32x4.dot_i16x8_s ${get('b')} ${codes(n, ROW_HEAD_BYTES + 8)})))`,
    (n) => similarity(n, `(f32.convert_i32_s ${total('i32', n)})`),
  )}
  ${measure(
    'floatProducts',
    FLOAT_QUERY,
    (n) => `(f32x4.add ${get(`sum${n}`)} (f32x4.mul ${get('a')} ${floats(n)}))`,
    (n) => similarity(n, total('f32', n)),
  )}
  ${measure(
    'floatDistances',
    FLOAT_QUERY,
    (n) => `(f32x4.add ${get(`sum${n}`)} (f32x4.mul (local.tee $b (f32x4.sub ${get('a')} ${floats(n)})) ${get('b')}))`,
    (n) => `(f32.mul (f32.const -0.5) ${total('f32', n)})`,
  )}
  ${EXACT_SUMS}
  (func (export "countBits") (param $bytes i32) (result i32) (local $i i32) (local $sum i64)
    ${loop(
      'i',
      32,
      get('bytes'),
      eachRow((n) => set('sum', `(i64.add ${get('sum')} (i64.popcnt (i64.load offset=${8 * n} ${get('i')})))`)),
    )}
    (i32.wrap_i64 ${get('sum')}))
  (func (export "widen") (param $row0 i32) (param $bytes i32) (local $i i32)
    ${loop('i', 16, get('bytes'), `(v128.store ${inQuery(0)} ${codes(0, 0)}) (v128.store ${inQuery(1)} ${codes(0, 8)})`)}))`
