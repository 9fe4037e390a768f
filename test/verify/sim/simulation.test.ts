/**
 * A fixed set of seeds of the simulator, every one of which must pass; and what makes a simulation worth something: it
 * is repeatable, and faults do happen.
 *
 * @module-tag scaled
 */
import {expect, test} from 'vitest'
import {runSeed} from '../../../src/verify/sim/seed.ts'
import {rounds} from '../../support/scale.ts'

/** `npm run test:release` goes on with longer seeds, and checks that every kind of fault occurs. */
const SEEDS = rounds(2, 4)
const PLANNED_SEEDS = 4
const SECONDS = 15

test('no seed finds a lost, stale or torn answer, and every cluster heals', () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const result = runSeed(seed, {seconds: SECONDS})
    expect(result.violations, `seed ${seed}`).toEqual([])
    expect(result.operations.ok, `seed ${seed}`).toBeGreaterThan(SECONDS)
    expect(result.operations.reads, `seed ${seed}`).toBeGreaterThan(0)
    expect(Object.keys(result.faults).length, `seed ${seed}`).toBeGreaterThan(0)
  }
})

test('a disk fails and works again while its process is paused', {tags: ['release']}, () => {
  expect(runSeed(70_808, {seconds: 15}).violations).toEqual([])
})

test('two runs of one seed are the same to the last event, two seeds are not', {tags: ['release']}, () => {
  const lines: string[][] = [[], []]
  const [one, other] = lines.map((list) => runSeed(7, {seconds: 5, trace: (line) => list.push(line)}))
  expect(lines[0]).toEqual(lines[1])
  expect(other).toEqual(one)
  expect(runSeed(12, {seconds: 5}).hash).not.toBe(one!.hash)
})

test('a cluster whose every bucket is in play works as well', {tags: ['release']}, () => {
  expect(runSeed(3, {seconds: 3, nodes: 3, buckets: 16_384}).violations).toEqual([])
})

test('a bucket whose copies are all gone is lost, and nobody is told that it is empty', {tags: ['release']}, () => {
  const options = {seconds: 10, faults: ['lose'], fsync: 'no'} as const
  for (let seed = 1; seed <= 3; seed++) expect(runSeed(seed, options).violations).toEqual([])
})

test('planned work costs no client an answer: each is told, once, and nothing is unknown', {tags: ['release']}, () => {
  for (let seed = 1; seed <= PLANNED_SEEDS; seed++) {
    // A cluster of two versions refuses the newer types until its level rises.
    const planned = {seconds: 10, faults: ['move', 'join', 'leave'], pace: 5, clients: 12, isMixed: false}
    // A simulated node that has left ends without sending its standalone clients away. standalone.test.ts has their
    // moves.
    const {violations, operations, faults} = runSeed(seed, {...planned, isStandalone: false})
    expect(violations, `seed ${seed}`).toEqual([])
    expect(Object.keys(faults).length, `seed ${seed}`).toBeGreaterThan(0)
    expect(operations, `seed ${seed}`).toMatchObject({failed: 0, unknown: 0})
  }
})
