/** The sort that can pause. */
import * as fc from 'fast-check'
import {expect, test} from 'vitest'
import {sortFirst} from '../../../../src/core/commands/generic/sort/merge-sort.ts'

test('the first places are those of a stable sort, however many are wanted', async () => {
  const lists = fc.array(fc.nat(20), {maxLength: 600, size: 'max'})
  await fc.assert(
    fc.property(lists, fc.nat(600), (values, limit) => {
      const wanted = Math.min(limit, values.length)
      const compare = (a: number, b: number): number => values[a]! - values[b]!
      const steps = sortFirst(wanted, values.length, compare)
      let step = steps.next()
      while (step.done !== true) step = steps.next()
      expect([...step.value.subarray(0, wanted)]).toEqual([...values.keys()].sort(compare).slice(0, wanted))
    }),
  )
})
