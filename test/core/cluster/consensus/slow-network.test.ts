/** Elections whose messages take as long as the election timeout. leases.scenario.ts has a whole failover. */
import {expect, test} from 'vitest'
import {TIMEOUT_MS, TestGroup, TestNode, stateWith} from './group.ts'

const ABC = ['a', 'b', 'c']

test('a new leader waits two timeouts for its first answers, as a candidate may for its votes', () => {
  const node = new TestNode('a', stateWith(ABC, [], 3))
  node.tickToElection()
  node.step('b', {type: 'preVoteReply', term: 4, granted: true})
  node.sync()
  node.step('b', {type: 'voteReply', term: 4, granted: true})
  node.tick(2 * TIMEOUT_MS - 10)
  expect(node.raft.role).toBe('leader')
  node.tick(10)
  expect(node.raft).toMatchObject({role: 'follower', leader: null})
})

test('two voters whose pre-votes cross do not split the vote', () => {
  const group = new TestGroup(ABC)
  const [a, b] = [group.node('a'), group.node('b')]
  group.cut('c')
  for (const node of [a, b]) node.tickToElection()
  group.settle()
  expect([a.raft.role, b.raft.leader]).toEqual(['leader', 'a'])
})
