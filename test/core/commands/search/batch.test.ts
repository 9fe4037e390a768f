import {expect, test} from 'vitest'
import {Meter, finish} from '../../../../src/json/meter.ts'
import {joinBatch} from '../../../../src/search/tasks/batch.ts'
import type {Part} from '../../../../src/search/tasks/task.ts'

const partOf = (lastKey: string | null, keys: string): Part => ({
  total: keys.length,
  rows: [[lastKey], ...keys.split('').map((key) => [0, key])],
})

test.each<[Part[], string, string | null]>([
  [[partOf(null, 'ad'), partOf(null, 'bc')], 'abcd', null],
  [[partOf('f', 'af'), partOf('d', 'bc'), partOf(null, 'e')], 'abc', 'd'],
  [[partOf('', ''), partOf(null, 'a')], '', ''],
])('%#: a batch ends at the key that every master has reached', (parts, keys, lastKey) => {
  const batch = finish(joinBatch(parts, new Meter()))
  expect([batch.rows.map(([, key]) => key as string).join(''), batch.lastKey]).toEqual([keys, lastKey])
})
