import {describe, expect, test} from 'vitest'
import {RAFT_APPEND_BYTES_MAX} from '../../../../src/constants.ts'
import {HEARTBEAT_MS, TestGroup} from './group.ts'

const ABC = ['a', 'b', 'c']

describe('a follower', () => {
  test('keeps up with the log while its disk takes nothing, and counts for no majority', () => {
    const group = new TestGroup(ABC)
    const [first, stuck] = [group.elect('a'), group.node('b')]
    stuck.sync = () => undefined
    for (let count = 1; count <= 6; count++) {
      group.propose('a', 'x'.repeat(RAFT_APPEND_BYTES_MAX / 2))
      group.pass(3 * HEARTBEAT_MS)
      expect(stuck.data).toHaveLength(count)
    }
    stuck.restart()
    group.pass(10 * HEARTBEAT_MS)
    expect(stuck.data).toHaveLength(6)
    group.cut('c')
    group.propose('a', 'on one disk')
    group.pass(4 * HEARTBEAT_MS)
    expect(first.data).toHaveLength(6)
  })

  test('catches up with a new leader while its disk takes nothing', () => {
    const group = new TestGroup(ABC)
    const [first, stuck] = [group.elect('a'), group.node('b')]
    stuck.sync = () => undefined
    group.cut('b')
    group.propose('a', 'missed')
    first.raft.transfer('c', first.now)
    group.settle()
    group.propose('c', 'new')
    group.heal()
    group.pass(4 * HEARTBEAT_MS)
    expect(stuck.data).toEqual(['missed', 'new'])
  })
})
