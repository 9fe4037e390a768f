/**
 * A stop or a kill right after a load or a change of the fsync mode loses nothing that was acknowledged.
 *
 * @module-tag release
 * @module-tag scaled
 */
import {expect, onTestFinished, test, vi} from 'vitest'
import {Replica} from '../../../src/core/cluster/replication/replica.ts'
import {runLogBehind} from '../../../src/verify/sim/faults/log-behind.ts'
import {rounds, seeds} from '../../support/scale.ts'

const SEEDS = seeds(10, 200)

test('at a random moment', () => {
  const results = SEEDS.map(runLogBehind)
  expect(results.flatMap(({kind, lost}, i) => (lost.length > 0 ? [`seed ${i + 1}: ${kind}`] : []))).toEqual([])
  // Each of load and mode, stop and kill, before and after the log was complete.
  expect(new Set(results.map(({kind}) => kind)).size).toBeGreaterThanOrEqual(rounds(4, 8))
  expect(results.some(({acknowledged}) => acknowledged > 0)).toBe(true)
})

test('a node that serves before its log is complete is found out', () => {
  const broken = vi.spyOn(Replica.prototype, 'noteLoaded').mockImplementation(() => undefined)
  onTestFinished(() => broken.mockRestore())
  expect(Array.from({length: 40}, (_, i) => i + 1).some((seed) => runLogBehind(seed).lost.length > 0)).toBe(true)
})
