/**
 * Bad texts, paths and payloads get an error and change nothing. An exception in the engine fails a test by itself.
 *
 * @module-tag scaled
 */
import {isUtf8} from 'node:buffer'
import {expect, test} from 'vitest'
import {FOOT_BYTES} from '../../../../src/rdb/payload.ts'
import {moduleId} from '../../../../src/rdb/module-items.ts'
import {payloadOf, text, type Piece} from '../../../rdb/support.ts'
import {runSeed, seededRandom, type Random} from '../../../support/random.ts'
import {rounds} from '../../../support/scale.ts'
import {checkKeyspace} from '../../keyspace-check.ts'
import {TestEngine, type Argument} from '../../support.ts'
import {RecordedEngine} from '../shared/recorded.ts'
import {randomValue, textOf} from './model.ts'

const nested = (depth: number, inner = '1'): string => '['.repeat(depth) + inner + ']'.repeat(depth)
const DOCUMENT = `{"n":18446744073709551615,"f":1e308,"s":"${'a'.repeat(5000)}!","deep":${nested(127, '1,1,1,1')}}`

test.each<[string, Argument[]]>([
  ['key must be a string at line 2 column 2', ['SET', '$', '{\r\n a:1}']],
  ['EOF while parsing a value', ['SET', '$', '']],
  ['invalid UTF-8', ['SET', '$', '"\xed\xa0\x80"']],
  ['lone surrogate', ['SET', '$', '"\\ud800"']],
  ['byte order mark', ['SET', '$', '\xef\xbb\xbf1']],
  ['number out of range', ['SET', '$', '1e999']],
  ['at most 128 levels', ['SET', '$', nested(129)]],
  ['at most 128 levels', ['SET', '$.n', nested(128)]],
  ['at most 128 levels', ['ARRAPPEND', '$.deep', nested(127)]],
  ['at most 128 levels', ['MERGE', '$.n', `{"a":${nested(127)}}`]],
  ['at most 64 MB', ['SET', '$', Buffer.alloc(65 << 20)]],
  ['at most 64 MB', ['ARRAPPEND', '$..*', `"${'x'.repeat(600_000)}"`]],
  ['matches more than 1000000|takes too long', ['DEL', '$..*..*..*..*']],
  ['takes too long', ['GET', ...Array.from({length: 100}, (_, i) => `$..*..q${i}`)]],
  ['would take too long', ['DEL', '$[?(@ =~ "(a?){500}$")]']],
  ['at most 32 levels', ['DEL', `$[?${'('.repeat(5000)}`]],
  ['numeric overflow', ['NUMINCRBY', '$.*', 1]],
  ['not a number', ['NUMMULTBY', '$.f', 10]],
  ['index out of bounds', ['ARRINSERT', '$..*', 2, 1]],
  ['expected value', ['MSET', '$.n', 1, '{t}other', '$', 'x']],
])('the error "%s" changes nothing', (error, [name, ...args]) => {
  const subject = new RecordedEngine()
  subject.run('JSON.SET', '{t}', '$', DOCUMENT)
  const {changes} = subject.engine.effects
  expect(subject.run(`JSON.${String(name)}`, '{t}', ...args)).toEqual({error: expect.stringMatching(error)})
  expect([subject.run('JSON.GET', '{t}'), subject.engine.effects.changes]).toEqual([DOCUMENT, changes])
})

test('a regular expression that would backtrack for ever gets its answer', () => {
  const subject = new TestEngine()
  subject.run('JSON.SET', 'k', '$', DOCUMENT)
  expect(['^(a+)+$', '(?i)^(A+)+!$', '('].map((one) => subject.run('JSON.STRLEN', 'k', `$[?(@ =~ "${one}")]`))).toEqual(
    [[], [5001], []],
  )
})

test.each([
  [
    '[1.50, -0, 1E2, 0.000001, 0.00001, 1e16, 18446744073709551616]',
    '[1.5,-0.0,100.0,1e-6,0.00001,1e16,1.8446744073709552e19]',
  ],
  ['{"a":1,"b":[{"c":1,"\\u0063":2}],"a":"\\/\\u000A\\u001F"}', '{"a":"/\\n\\u001f","b":[{"c":2}]}'],
])('%s has one compact form', (given, compact) => {
  const subject = new TestEngine()
  subject.run('JSON.SET', 'k', '$', given)
  expect(subject.run('JSON.GET', 'k')).toBe(compact)
})

test.each([3, 90])('a large object keeps one member of the name %i', (name) => {
  const subject = new TestEngine()
  subject.run('JSON.SET', 'k', '$', `{${Array.from({length: 100}, (_, i) => `"${i}":0,`).join('')}"${name}":1}`)
  expect([subject.run('JSON.OBJLEN', 'k'), subject.run('JSON.GET', 'k', `.${name}`)]).toEqual([100, '1'])
})

function mutated(random: Random, bytes: Buffer, words: readonly string[]): Buffer {
  const at = random.below(bytes.length + 1)
  const added = random.chance(0.3) ? random.bytes(1) : Buffer.from(random.pick(words), 'latin1')
  const result = Buffer.concat([bytes.subarray(0, at), added, bytes.subarray(at + random.below(3))])
  return random.chance(0.3) ? mutated(random, result, words) : result
}

/** Undefined if the text is no JSON, or has a value that Redis refuses too. */
function valueOf(bytes: Buffer): unknown {
  try {
    const source = bytes.toString()
    const tokens =
      source.match(/"(?:[^"\\]|\\.)*"|-?\d[\d.e+-]*/gi)?.map((token) => JSON.parse(token) as string | number) ?? []
    const isSound = tokens.every((one) => (typeof one === 'string' ? one.isWellFormed() : Number.isFinite(one)))
    return isUtf8(bytes) && isSound ? JSON.parse(source) : undefined
  } catch {
    return undefined
  }
}

test('the parser agrees with JSON.parse about damaged texts', () => {
  const [subject, random] = [new TestEngine(), seededRandom(runSeed())]
  const words = ['', ' ', ...'" \\ , : [ ] { } - 0 .5 e3 E-7 \\u00e9 \\ud83d \\ude00 null'.split(' ')]
  for (let round = 0; round < rounds(1000, 12_000); round++) {
    // Some texts cross the end of the parser's first step.
    const space = Buffer.alloc(round % 8 === 0 ? 8192 - random.below(60) : 0, ' ')
    const bytes = Buffer.concat([space, mutated(random, Buffer.from(textOf(randomValue(random, 2))), words)])
    const stored =
      subject.run('JSON.SET', 'k', '$', bytes) === 'OK' ? (subject.run('JSON.GET', 'k') as string) : undefined
    expect(stored && JSON.parse(Buffer.from(stored, 'latin1').toString()), bytes.toString('latin1').trim()).toEqual(
      valueOf(bytes),
    )
  }
})

test('a damaged path gets an error or leaves a valid document', () => {
  const [subject, random] = [new TestEngine(), seededRandom(runSeed())]
  subject.engine.keyspace.types.documents.pieceBytes = 9
  const paths = [
    '$..*',
    '$..[0,0,-1]',
    '$..["a",\'b\']',
    '$..[?(@.a>=-7&&!(@=~"Z")||$[0]==@)]',
    '$..*..[1:9:2]',
    '.a[1]',
  ]
  const words = ['', '', ...'.. .* [*] [ ] ( ) ? @ $ " , : - 1 \\'.split(' ')]
  const commands = [
    'DEL',
    'CLEAR',
    'SET []',
    'MERGE {"a":{"b":1},"b":null}',
    'ARRPOP',
    'ARRTRIM 1 2',
    'ARRINSERT 0 1',
    'ARRAPPEND 1',
    'RESP',
  ]
  for (let round = 0; round < rounds(500, 5_000); round++) {
    const [path, [name, ...args]] = [Buffer.from(random.pick(paths)), random.pick(commands).split(' ')]
    subject.run('JSON.SET', 'k', '$', Buffer.from(textOf(randomValue(random, 3))))
    subject.run(`JSON.${name}`, 'k', random.chance(0.5) ? path : mutated(random, path, words), ...args)
    const result = (subject.run('JSON.GET', 'k') ?? '0') as string
    expect([subject.run('JSON.SET', 'copy', '$', result), subject.run('JSON.GET', 'copy')]).toEqual(['OK', result])
  }
})

function moduleValue(name: string, version: number, ...items: Piece[]): Buffer {
  return payloadOf(10, 7, 0x81, Buffer.from(moduleId(name, version).toString(16).padStart(16, '0'), 'hex'), items, 0)
}

const hex = (digits: string): Buffer => Buffer.from(digits.replaceAll(' ', ''), 'hex')
const CBOR = hex(
  'a2 6161 87 01 3863 1bffffffffffffffff f93c00 fa3fc00000 f5 f6 6122 83 d848 42ff01 d855 44cdcccc3d da00010000 42c03f',
)
const ENCODED: [Buffer, string][] = [
  [
    moduleValue('ReJSON-RL', 0, 2, 32, 2, 1, 2, 0x40, 128, 5, text('a'), 2, 0x40, 64, 2, 2, 2, 8, 2, 5, 2, 1),
    '{"a":[5,null]}',
  ],
  [moduleValue('ReJSON-RL', 2, 5, text('[1, 2]'), 2, 0), '[1,2]'],
  [moduleValue('ReJSON-RL', 3, 5, text('{"a":1.0}')), '{"a":1.0}'],
  [
    moduleValue('ReJSON-RL', 4, 5, text(CBOR)),
    '{"a":[1,-100,18446744073709551615,1.0,1.5,true,null],"\\"":[[-1,1],[0.1],[1.5]]}',
  ],
]

test('RESTORE reads every encoding of a document, and refuses other module data by name', () => {
  const subject = new TestEngine()
  for (const [payload, json] of ENCODED)
    expect([subject.run('RESTORE', 'k', 0, payload, 'REPLACE'), subject.run('JSON.GET', 'k')]).toEqual(['OK', json])
  for (const name of ['bloomfltr', 'MBbloomCF', 'ReJSON-RL'])
    expect(subject.run('RESTORE', 'other', 0, moduleValue(name, 9, 2, 1))).toEqual({
      error: expect.stringContaining(`no module type ${name}`),
    })
})

test('a damaged payload with a right checksum gets an error or gives a value that works', () => {
  const [subject, random] = [new TestEngine(), seededRandom(runSeed())]
  subject.run('BF.INSERT', 'filter', 'CAPACITY', 2, 'ITEMS', 'a', 'b', 'c')
  const filter = Buffer.from(subject.run('DUMP', 'filter') as string, 'latin1')
  const payloads = [filter, filter, ...ENCODED.map(([payload]) => payload)]
  for (let round = 0; round < rounds(1000, 10_000); round++) {
    const body = mutated(random, random.pick(payloads).subarray(1, -FOOT_BYTES), [
      '',
      '\0',
      '\x02',
      '\x80',
      '\x81',
      '\xff',
    ])
    const isRestored = subject.run('RESTORE', 'k', 0, payloadOf(10, 7, body)) === 'OK'
    if (isRestored) {
      subject.run('JSON.RESP', 'k', '$..*')
      expect(subject.run('RESTORE', 'k', 0, subject.run('DUMP', 'k') as string, 'REPLACE')).toBe('OK')
      subject.run('BF.MADD', 'k', ...'defghijk'.split(''))
    }
    expect(subject.run('DEL', 'k')).toBe(Number(isRestored))
  }
  checkKeyspace(subject.engine)
})
