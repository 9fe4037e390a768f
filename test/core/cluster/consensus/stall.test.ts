/** Raft does not take a stall of its own node for the silence of peers. */
import {describe, expect, test} from 'vitest'
import {Stalls} from '../../../../src/core/cluster/peer/stalls.ts'
import {TIMEOUT_MS, TestGroup} from './group.ts'

const ABC = ['a', 'b', 'c']

describe('after a stall of all nodes', () => {
  /** Each has ticked once since the stall, and has not yet read what its peers sent. */
  function stalled(): {group: TestGroup; pass(ms: number, stepMs?: number): void} {
    // The election's jump of the clock is no stall.
    const stalls = new Stalls(Infinity)
    const group = new TestGroup(ABC, {ago: (ms, now) => stalls.ago(ms, now)})
    const leader = group.elect('a')
    const tick = (ms: number): void => {
      stalls.tick(leader.now + ms)
      for (const node of group.nodes.values()) node.tick(ms)
    }
    const pass = (ms: number, stepMs = 10): void => {
      for (let passed = 0; passed < ms; passed += stepMs) {
        tick(stepMs)
        group.settle()
      }
    }
    pass(100)
    tick(10 * TIMEOUT_MS)
    return {group, pass}
  }

  const roles = (group: TestGroup): string[] => ABC.map((id) => group.node(id).raft.role)

  test('the leader does not step down, and no follower campaigns', () => {
    expect(roles(stalled().group)).toEqual(['leader', 'follower', 'follower'])
  })

  test("the leader's last majority is as old as the clock says, because leases count from it", () => {
    const {raft, now} = stalled().group.node('a')
    expect(now - raft.quorumAt).toBeGreaterThanOrEqual(10 * TIMEOUT_MS)
  })

  test('a follower is still loyal', () => {
    const follower = stalled().group.node('b')
    follower.step('c', {type: 'preVote', term: follower.raft.term + 1, lastIndex: 99, lastTerm: 99})
    expect(follower.take('preVoteReply')).toEqual([])
  })

  test('a leader that is cut off steps down and is replaced in the usual time', () => {
    const {group, pass} = stalled()
    group.cut('a')
    pass(2 * TIMEOUT_MS)
    expect(roles(group).indexOf('leader')).toBeGreaterThan(0)
  })

  test('it is also replaced if every turn of every node is a stall', () => {
    const {group, pass} = stalled()
    group.cut('a')
    pass(20_000, 1_000)
    expect(roles(group).indexOf('leader')).toBeGreaterThan(0)
  })
})
