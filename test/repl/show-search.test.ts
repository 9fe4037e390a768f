import {Chalk} from 'chalk'
import {expect, test} from 'vitest'
import {showReply} from '../../src/repl/show/show.ts'
import {syntaxPointer} from '../../src/repl/show/show-search.ts'
import type {Reply} from '../../src/client/protocol/reply.ts'

const map = (entries: Record<string, Reply>): Reply => ({kind: 'map', entries: Object.entries(entries)})

test('results are a table with a column for each field', () => {
  const results = [
    map({id: 'a', extra_attributes: map({name: Buffer.from('\x1b[2J')})}),
    map({id: 'b', extra_attributes: map({price: '3'})}),
  ]
  const shown = showReply(map({results, total_results: 7}), {style: new Chalk({level: 0}), columns: 80}, ['ft.search'])
  expect(shown.split('\n').map((line) => line.split(/ +/).join(' ').trim())).toEqual([
    'KEY name price',
    'a "\\x1b[2J"',
    'b 3',
    '2 of 7',
  ])
})

test('a syntax error points into its query or expression', () => {
  expect(syntaxPointer(['FT.SEARCH', 'i', 'é )'], 'Syntax error at offset 3 near )')).toBe('\n  é )\n    ^')
  expect(syntaxPointer(['FT.AGGREGATE', 'i', '*', 'APPLY', '1+'], 'Syntax error at offset 2 near the end')).toBe(
    '\n  1+\n    ^',
  )
})
