/** The tester wipes no disk that has a bucket's only copy, or a vote that the cluster needs. */
import {expect, test} from 'vitest'
import {hasOnlyCopy, isNeeded, wasLeaving} from '../../../../../src/verify/chaos/drivers/kv/kv-states.ts'
import type {ClusterState} from '../../../../../src/tools/cluster/cluster-state.ts'

const members = ['a', 'b', 'c'].map((id, slot) => ({id, slot})) as unknown as ClusterState['members']

test.each<[string, number, number[], string[]]>([
  ['a master and a replica', 0, [1], []],
  ['a master that has lost its replica', 1, [], ['b']],
  ['a replica without a master', -1, [2], ['c']],
  ['no copy', -1, [], []],
])('a bucket with %s', (_, master, replicas, wanted) => {
  const ranges = [
    [0, 9, 0, [1, 2]],
    [10, 10, master, replicas],
  ] as const
  expect(['a', 'b', 'c'].filter((id) => hasOnlyCopy({members, ranges}, id))).toEqual(wanted)
})

test('a member was leaving only if the state still lists it as leaving', () => {
  const members = [
    {id: 'a', isLeaving: true},
    {id: 'b', isLeaving: false},
  ] as unknown as ClusterState['members']
  expect(['a', 'b', 'removed'].filter((id) => wasLeaving({members}, id))).toEqual(['a'])
})

test('a leaving member is needed until it has neither a bucket nor a vote', () => {
  const gone = {masters: 0, isLeaving: true, isVoter: false}
  const members = [
    {...gone, id: 'master', masters: 1},
    {...gone, id: 'staying', isLeaving: false},
    {...gone, id: 'voter', isVoter: true},
    {...gone, id: 'relieved'},
  ] as unknown as ClusterState['members']
  const ids = [...members.map(({id}) => id), 'removed']
  expect(ids.filter((id) => isNeeded({members}, id))).toEqual(['master', 'staying', 'voter'])
})
