/** The benchmark's command line, and how it judges its figures. */
import {expect, test} from 'vitest'
import {parseCommandLine} from './options.ts'
import {keepsGrowing} from './overwrites.ts'
import {selectParts} from './parts.ts'
import {cellsOf} from './table/table.ts'

const PROGRAMS = ['before', 'kv', 'Valkey', 'Redis'].map((name, i) => ({name, isKv: i < 2, path: '', version: ''}))

test('words select a part, some of a group, or all of it', () => {
  expect(selectParts([])).toEqual(['table'])
  expect(selectParts(['long'])).toEqual(['long requests', 'long growth'])
  expect(selectParts(['standalone', 'large', 'crowd'])).toEqual(['standalone large', 'standalone crowd'])
  expect(() => selectParts(['long', 'hop'])).toThrow('There is no part "long hop"')
})

test.each(['--rounds=0', '--keys=1.5', '--only=(', '--peers=memcached', '--size=much', '--fast'])(
  '%s is refused by name',
  (flag) => expect(() => parseCommandLine([flag])).toThrow(flag.split('=')[0]),
)

test('a row compares kv with the better peer, and marks a missed goal', () => {
  const cells = (kind: 'at least' | 'absolute' | undefined, wanted: number, figures: number[]): string =>
    cellsOf({name: 'row', unit: 's', wanted, ...(kind && {kind})}, PROGRAMS, figures).join('|')
  expect(cells(undefined, 1, [8, 4, 5, 4])).toBe('row|8 s|4 s|5 s|4 s|2.00|1.00|at most 1|')
  expect(cells('at least', 1.2, [8, 4, 5, 4])).toBe('row|8 s|4 s|5 s|4 s|1.60|0.80|at least 1.2|missed')
  expect(cells('absolute', 3, [2, 4, 5, NaN])).toBe('row|2 s|4 s|5 s|-|0.40|0.80|at most 3 s|missed')
  expect(cells(undefined, 1, [8, 4, NaN, NaN])).toBe('row|8 s|4 s|-|-|-|-|at most 1|')
})

test('a leak counts as growth, and a warm-up or the cycle of a journal does not', () => {
  expect(keepsGrowing([100, 105, 110, 115, 120, 125])).toBe(true)
  expect(keepsGrowing([50, 80, 100, 100, 101, 100])).toBe(false)
  expect(keepsGrowing([200, 100, 100, 200, 100, 205])).toBe(false)
})
