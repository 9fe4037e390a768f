/** During a restart, the check tells the operator to wait, and never to remove the node. */
import {expect, test} from 'vitest'
import {problemsOf} from '../../../src/cli/check/cluster-check.ts'
import {member, state} from '../top/make.ts'

const ASKED = {address: {host: '10.0.0.1', port: 7379}, nodeFlag: ''}
const WAIT = 'kv cluster check --wait'

function problemsWith(third: Parameters<typeof member>[1], buckets: Parameters<typeof state>[1]): string[][] {
  const all = state([member(1), member(2), member(3, third)], {replicas: 1, wantedCopies: 2, ...buckets})
  return problemsOf(all, ASKED).map(({kind, command}) => [kind, command])
}

test('a node that is away', () => {
  expect(problemsWith({isDown: true, isAway: true, masters: 0}, {underReplicated: '0-9'})).toEqual([
    ['under-replicated', WAIT],
    ['node-away', WAIT],
  ])
})

test('a node that is away with the last copy of some buckets', () => {
  expect(problemsWith({isDown: true, isAway: true, masters: 10}, {down: '0-9'})).toEqual([
    ['down', 'kv node start --host 10.0.0.3 --port 7379 --data-dir DIR --join 10.0.0.1:7379'],
    ['node-away', WAIT],
  ])
})

test('a node that has its copies again, but not yet its masters', () => {
  expect(problemsWith({isReturning: true}, {})).toEqual([['node-returning', WAIT]])
})
