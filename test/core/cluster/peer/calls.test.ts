import {expect, test} from 'vitest'
import {makeIncarnation} from '../../../../src/base/feature-level.ts'
import {ClusterMap} from '../../../../src/core/cluster/map/cluster-map.ts'
import {PeerCalls} from '../../../../src/core/cluster/peer/calls.ts'
import {MESSAGE_CALL} from '../../../../src/core/cluster/peer/message.ts'
import {memberInfo} from '../../commands/cluster/cluster-support.ts'
import {Stage} from '../../server-support.ts'
import type {Member} from '../../../../src/core/cluster/map/member.ts'
import type {Link} from '../../../../src/core/cluster/peer/link.ts'

const PEER = memberInfo(2, makeIncarnation('2'.repeat(16)))

/** A node that is connected with a peer, and does not yet have it in its cluster map. */
class Caller {
  readonly map = new ClusterMap()
  readonly sent: string[] = []
  readonly former: Member[] = []
  readonly link = {
    peerId: PEER.id,
    incarnation: PEER.incarnation,
    isConnected: true,
    sendLoose: (_: number, body: Buffer) => this.sent.push(body.toString()),
  } as unknown as Link
  readonly calls: PeerCalls

  constructor() {
    const {faults, host} = new Stage().engine
    const links = {connectedTo: () => this.link, former: () => this.former}
    const cluster = {map: this.map, self: memberInfo(1), selfIndex: 0, isAdmitted: true, isGone: false, links}
    this.calls = new PeerCalls({faults, host, cluster}, (_, argument, answer) => answer(argument))
    this.map.apply({type: 'genesis', clusterId: 'c', replicas: 0, member: memberInfo(1)})
  }

  learnOfPeer(): void {
    this.map.apply({type: 'joined', member: PEER})
  }

  receive(number: number): void {
    this.calls.receive(this.link, MESSAGE_CALL, Buffer.from(`[${number},"echo",0]`))
  }

  tick(count = 1): void {
    for (let i = 0; i < count; i++) this.calls.tick()
    this.calls.work()
  }
}

test('a node whose cluster map is behind answers calls in order once it knows the caller', () => {
  const node = new Caller()
  node.receive(1)
  node.tick(5)
  expect(node.sent).toEqual([])
  node.learnOfPeer()
  node.receive(2)
  node.tick()
  expect(node.sent).toEqual(['[1,0]', '[2,0]'])
})

test('a call does not run after its caller has given up', () => {
  const node = new Caller()
  node.receive(1)
  node.tick(21)
  node.learnOfPeer()
  node.tick()
  expect(node.sent).toEqual([])
})

test('a call ends when its caller no longer waits for the last peer', () => {
  const node = new Caller()
  let [isAwaited, isDone] = [true, false]
  node.learnOfPeer()
  const echo = {name: 'echo', run: () => undefined}
  node.calls.call(
    [node.map.member(PEER.id)!],
    echo,
    0,
    () => (isDone = true),
    () => isAwaited,
  )
  node.tick(5)
  expect(isDone).toBe(false)
  isAwaited = false
  node.tick()
  expect(isDone).toBe(true)
})

test.each([
  [true, 2],
  [false, 1],
])('only a repeatable call is sent again when no result comes: %s', (isRepeatable, count) => {
  const node = new Caller()
  node.learnOfPeer()
  node.calls.call([node.map.member(PEER.id)!], {name: 'echo', isRepeatable, run: () => undefined}, 0)
  node.tick(5)
  expect(node.sent).toEqual(Array(count).fill('[1,"echo",0]'))
})

test.each([true, false])('a call waits for a former member only if its procedure says so: %s', (awaitsFormer) => {
  const node = new Caller()
  let isDone = false
  node.former.push(PEER as Member)
  node.calls.call(node.former, {name: 'echo', awaitsFormer, run: () => undefined}, 0, () => (isDone = true))
  node.tick(5)
  expect([node.sent, isDone]).toEqual([['[1,"echo",0]'], !awaitsFormer])
  node.former.pop()
  node.tick()
  expect(isDone).toBe(true)
})
