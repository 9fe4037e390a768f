/** Refused writes are problems. What the loss of one node would do is a warning. */
import {expect, test} from 'vitest'
import {disagreements} from '../../../src/cli/check/cluster-check.ts'
import {lossNotes} from '../../../src/cli/check/loss-check.ts'
import {member, state} from '../top/make.ts'

const voter = (n: number, isDown = false): ReturnType<typeof member> => member(n, {isVoter: true, isDown})
const three = [voter(1), voter(2), voter(3)]

test('three voters with replicas and room get no warning, and neither does a single node', () => {
  expect(lossNotes(state(three, {replicas: 1}), [])).toEqual([])
  expect(lossNotes(state([voter(1)], {replicas: 0}), [])).toEqual([])
})

test.each([
  [[voter(1), member(2, {isVoter: false})], 'it has only 1 voter'],
  [[voter(1), voter(2), voter(3, true)], 'only 2 of 3 voters are up'],
])('a majority that depends on one node is a warning', (members, why) => {
  expect(lossNotes(state(members, {replicas: 1}), [])).toEqual([expect.stringContaining(why)])
})

test('no replicas, and copies that would not fit, are warnings', () => {
  const masters = three.map((one) => ({...one, masters: 5}))
  expect(lossNotes(state(masters, {replicas: 0}), [])).toEqual([expect.stringContaining('keeps no replicas')])
  const loss = {nodes: [three[1]!.id], buckets: 3, bytes: 5_000, copiesMin: 1}
  expect(lossNotes(state(three, {replicas: 1}), [loss])).toEqual([expect.stringMatching(/10\.0\.0\.2.* no memory/)])
})

test.each([
  ['memory', 'OOM'],
  ['min-replicas', 'NOREPLICAS'],
  ['disk', 'MISCONF'],
  ['of-a-newer-version', 'of-a-newer-version'],
])('a node that refuses writes for the reason %s is an outage', (reason, word) => {
  const own = state(three, {self: three[0]!.id, refusedWrites: [reason]})
  expect(disagreements(own, [{member: three[0]!, state: own}])).toMatchObject([
    {kind: 'writes-refused', severity: 'outage', text: expect.stringContaining(word)},
  ])
})

test.each([
  [false, 'risk', /is building the search index shop, and is 40 % done/],
  [true, 'outage', /no memory for the search index shop/],
])('a node whose index is not built is not healthy (no room: %s)', (lacksRoom, severity, text) => {
  const own = state(three, {self: three[0]!.id, unbuiltIndexes: [{name: 'shop', progress: 0.4, lacksRoom}]})
  expect(disagreements(own, [{member: three[0]!, state: own}])).toMatchObject([
    {severity, text: expect.stringMatching(text)},
  ])
})
