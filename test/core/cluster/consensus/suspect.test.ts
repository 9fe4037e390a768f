/** Voters that have reason to think that their leader has ended campaign at once, one after the other. */
import {expect, test} from 'vitest'
import {TIMEOUT_MS, TestNode, stateWith} from './group.ts'
import type {RaftMessage} from '../../../../src/core/cluster/consensus/types.ts'

const HEARTBEAT: RaftMessage = {type: 'append', term: 3, round: 1, prevIndex: 0, prevTerm: 0, commit: 0, entries: []}
const PRE_VOTE: RaftMessage = {type: 'preVote', term: 4, lastIndex: 9, lastTerm: 3}

/** A voter that has just heard the leader `b`. */
function follower(id: string): TestNode {
  const node = new TestNode(id, stateWith(['a', 'b', 'c'], [], 3))
  node.step('b', HEARTBEAT)
  node.sent = []
  return node
}

/** The ms from now at which it asks for pre-votes, with a tick every 25 ms. */
function campaigns(node: TestNode, forMs: number): number[] {
  const times: number[] = []
  for (let ms = 0; ms < forMs; ms += 25) {
    if (node.take('preVote').length > 0) times.push(ms)
    node.tick(25)
  }
  return times
}

test.each([
  ['a', [0, 25, 100, 125, 200, 225]],
  ['c', [50, 75, 150, 175, 250, 275]],
])('voter %s asks in its own turns, and only for one timeout', (id, times) => {
  const node = follower(id)
  node.raft.suspect('b', node.now)
  expect(campaigns(node, 1.5 * TIMEOUT_MS)).toEqual(times)
  expect(node.raft.term).toBe(3)
})

test('the end of another follower changes nothing', () => {
  const node = follower('a')
  node.raft.suspect('c', node.now)
  node.step('c', PRE_VOTE)
  expect(node.sent).toEqual([])
})

test('a voter that grants a pre-vote gives up its turns', () => {
  const node = follower('c')
  node.raft.suspect('b', node.now)
  node.step('a', PRE_VOTE)
  expect(node.take('preVoteReply')).toMatchObject([{granted: true}])
  expect(campaigns(node, TIMEOUT_MS)).toEqual([])
})

test('a voter that hears the leader again is loyal again', () => {
  const node = follower('c')
  node.raft.suspect('b', node.now)
  node.step('b', HEARTBEAT)
  node.step('a', PRE_VOTE)
  expect(node.take('preVoteReply')).toEqual([])
  expect(campaigns(node, TIMEOUT_MS)).toEqual([])
})
