import {expect, test} from 'vitest'
import {Searcher, failing} from './support.ts'
import type {Plain} from '../../support.ts'

function marked(text: string, query: string, options: string, definition = 'SCHEMA t TEXT'): Plain {
  const s = new Searcher(definition)
  s.line('HSET k t', text)
  return (s.line('FT.SEARCH idx', query, 'DIALECT', 2, ...options.split(' ')) as Plain[][])[2]![1]!
}

const NUMBERED = Array.from({length: 100}, (_, i) => `w${i}`).join(' ')

test.each([
  ['The Lamps, a lamp!', 'lamp', 'HIGHLIGHT', 'The <b>Lamps</b>, a <b>lamp</b>!'],
  ['red lamp desk', 'la* (red | -desk)', 'HIGHLIGHT TAGS [ ]', '[red] [lamp] desk'],
  ['<i>$& lamp</i>', '%lump%', 'HIGHLIGHT FIELDS 1 t TAGS $1 $&', '<i>$& $1lamp$&</i>'],
  ['lamp', 'lamp', 'SUMMARIZE', 'lamp... '],
  ['a\n\n  lamp b c', 'lamp', 'SUMMARIZE LEN 2 SEPARATOR |', 'a lamp b|'],
  [
    NUMBERED,
    'w10 | w50 | w52 | w90',
    'SUMMARIZE FRAGS 2 LEN 4 HIGHLIGHT TAGS [ ]',
    'w8 w9 [w10] w11 w12... w49 [w50] w51 [w52] w53... ',
  ],
  [NUMBERED, '-other', 'SUMMARIZE FRAGS 2 LEN 2', 'w0 w1 w2 w3'],
  ['', '*', 'SUMMARIZE', ''],
])('%#: the matching words are marked', (text, query, options, wanted) => {
  expect(marked(text, query, options)).toBe(wanted)
})

test('words are marked in the language of their document', () => {
  const [text, query, wanted] = ['支持数据同步', '数据', '支持<b>数据</b>同步'].map((one) =>
    Buffer.from(one).toString('latin1'),
  )
  expect(marked(text!, query!, 'HIGHLIGHT', 'LANGUAGE chinese SCHEMA t TEXT')).toBe(wanted)
})

test('only the named and searched fields are marked, under any name', () => {
  const s = new Searcher('SCHEMA a AS title TEXT b TEXT g TAG')
  s.line('HSET k a lamp b lamp g lamp')
  const fields = (line: string): Plain => (s.line(`FT.SEARCH idx ${line}`) as Plain[])[2]!
  expect(fields('@title:lamp HIGHLIGHT')).toEqual(['a', '<b>lamp</b>', 'b', 'lamp', 'g', 'lamp'])
  expect(fields('lamp HIGHLIGHT FIELDS 1 title RETURN 4 title AS x b')).toEqual(['x', '<b>lamp</b>', 'b', 'lamp'])
  expect(s.line('FT.SEARCH idx lamp HIGHLIGHT FIELDS 1 c')).toEqual(failing(/^No such property/))
})

test('a JSON document is marked in its returned fields', () => {
  const s = new Searcher('ON JSON SCHEMA $.t AS t TEXT')
  s.line('JSON.SET k $ {"t":"lamp"}')
  expect(s.line('FT.SEARCH idx lamp HIGHLIGHT RETURN 1 t')).toEqual([1, 'k', ['t', '<b>lamp</b>']])
  expect(s.line('FT.SEARCH idx lamp HIGHLIGHT')).toEqual(failing(/need RETURN/))
})

test('long tags cannot make a result of any size', () => {
  const s = new Searcher('SCHEMA t TEXT')
  s.line('HSET k t', 'lamp '.repeat(1000))
  expect(s.line('FT.SEARCH idx lamp TIMEOUT 0 HIGHLIGHT TAGS', 'x'.repeat(2 ** 20), '')).toEqual(failing(/128 MB/))
})
