import {expect, test} from 'vitest'
import {dateLoss, lostCopies, faultsOf, raftOf} from '../../../../../src/verify/chaos/drivers/kv/moment-log.ts'
import {Network} from '../../../../../src/verify/chaos/drivers/proxy.ts'
import {excusesFrom} from '../../../../../src/verify/chaos/outages/excuses.ts'
import {CALM, NOW_MS, cutOff, since} from '../../outages/record.ts'
import type {KvPlace} from '../../../../../src/verify/chaos/drivers/kv/kv-place.ts'

test('a starting node counts as running 3 s after it has read its journal', () => {
  const cluster = {places: [{name: 'n1', state: 'starting'} as KvPlace], network: new Network(), fsync: 'no' as const}
  expect(faultsOf(cluster, new Map(), 9_000).running).toEqual([])
  expect(faultsOf(cluster, new Map([['n1', 6_000]]), 9_000).running).toEqual([])
  expect(faultsOf(cluster, new Map([['n1', 6_000]]), 9_001).running).toEqual(['n1'])
})

test('a lost node has its copies until the time of its loss, and keeps those that the map still lists', () => {
  const later = (bucket: number): string[] => (bucket === 7 ? ['n1'] : ['n1', 'n2'])
  const moments = [CALM, since(5_000, {full: ['n1']}), since(0, {full: ['n1'], copiesOf: later})]
  dateLoss(moments, 'n2', {beganMs: NOW_MS - 200, endedMs: NOW_MS}, later)
  const refusal = {kind: 'error', text: 'MISCONF', commands: ['SET'], port: 'proxy', entries: ['p1']} as const
  const judge = (bucket: number, agoMs: number): unknown =>
    excusesFrom(moments, [])({...refusal, bucket, beganMs: NOW_MS - agoMs, endedMs: NOW_MS - agoMs})
  expect([judge(7, 201), judge(7, 200), judge(8, 100)]).toEqual([null, 'no copy has room on its disk', null])
})

test('a replica that one master has removed keeps its copies of other masters until the look at the map', () => {
  const before = (bucket: number): string[] => [bucket === 7 ? 'n1' : 'n3', 'n2']
  const later = (bucket: number): string[] => before(bucket).slice(0, 1)
  const moments = [since(5_000, {copiesOf: before}), since(0, {copiesOf: later})]
  dateLoss(moments, 'n2', {beganMs: NOW_MS - 200, endedMs: NOW_MS}, later, 'n1')
  expect(moments.map(({atMs, copiesOf}) => [NOW_MS - atMs, copiesOf(7).join(), copiesOf(8).join()])).toEqual([
    [5_000, 'n1,n2', 'n3,n2'],
    [200, 'n1', 'n3,n2'],
    [0, 'n1', 'n3'],
  ])
})

test.each<[string, string[], string[], string[]]>([
  ['a dropped replica is', ['n1', 'n2'], ['n1'], ['n2']],
  ['a failed master is', ['n1', 'n2'], ['n2'], ['n1']],
  ['the surplus copy after a move is not', ['n1', 'n2', 'n3'], ['n1', 'n3'], []],
  ['a copy that another has replaced is not', ['n1', 'n2'], ['n1', 'n3'], []],
  ['the copy of a wiped node is not', ['n1', ''], ['n1'], []],
])('%s a lost copy', (_, before, after, names) => {
  const found = lostCopies(
    [1, 2],
    () => before,
    () => after,
    2,
  )
  expect(found.map(({lost}) => lost)).toEqual(names)
})

test('the process that starts on an emptied disk does not have the vote of the node before it', () => {
  const places = ['n1', 'n2', 'n3'].map((name) => ({name, nodeId: name, isWiped: name === 'n1'}) as KvPlace)
  const placeOf = (id: string | null): KvPlace | undefined => places.find(({nodeId}) => nodeId === id)
  const raft = raftOf({placeOf}, {leader: 'n1', voters: ['n1', 'n2', 'n3']})
  const moment = since(9_000, {...raft, ...cutOff('n2'), running: ['n1', 'n2', 'n3'], copiesOf: () => ['n3', 'n2']})
  const wait = {kind: 'wait', port: 'proxy', entries: ['p1'], commands: [], text: '', bucket: 1} as const
  expect(excusesFrom([CALM, moment], [])({...wait, beganMs: NOW_MS - 6_000, endedMs: NOW_MS})).toBe(
    'no copy with a majority',
  )
})
