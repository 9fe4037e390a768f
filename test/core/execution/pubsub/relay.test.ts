/** Messages between nodes: who gets them, how a repeat is dropped, and what a subscriber can have replayed. */
import {describe, expect, test} from 'vitest'
import {makeIncarnation} from '../../../../src/base/feature-level.ts'
import {RELAY_QUEUE_BYTES_MAX} from '../../../../src/constants.ts'
import {ClusterMap} from '../../../../src/core/cluster/map/cluster-map.ts'
import {Links} from '../../../../src/core/cluster/peer/links.ts'
import {
  MESSAGE_FETCH,
  MESSAGE_RELAYED,
  MESSAGE_HOLDINGS,
  MESSAGE_NUMBERED,
} from '../../../../src/core/cluster/peer/message.ts'
import {Stalls} from '../../../../src/core/cluster/peer/stalls.ts'
import {HISTORY_BYTES_MAX, HISTORY_MS} from '../../../../src/core/execution/pubsub/history.ts'
import {TO_ALL, decodeFrames, encodeFrame} from '../../../../src/core/execution/pubsub/message.ts'
import {PEER_WAIT_MS, PeerRelay} from '../../../../src/core/execution/pubsub/relay.ts'
import {CHANNEL, PATTERN, hearsWrites} from '../../../../src/core/execution/session/subscriptions.ts'
import {RECENT_IDS, type Cursor} from '../../../../src/protocol/message-ids.ts'
import {memberInfo} from '../../commands/cluster/cluster-support.ts'
import {Stage, type Client} from '../../server-support.ts'
import type {MemberInfo} from '../../../../src/core/cluster/map/member.ts'
import type {Link} from '../../../../src/core/cluster/peer/link.ts'

const RELAY_TYPES = [MESSAGE_NUMBERED, MESSAGE_HOLDINGS, MESSAGE_FETCH, MESSAGE_RELAYED]

/** Node 1 or 2 in a cluster of nodes 1 to 4, of which 3 only votes and 4 keeps a log. */
class RelayNode {
  readonly stage = new Stage()
  readonly relay: PeerRelay
  readonly self: MemberInfo
  readonly links: Links
  readonly sent: {id: string; type: number; body: Buffer}[] = []
  flushCount = 0
  queuedBytes = 0
  now = 0

  constructor(n: number, level = 9) {
    const members = [1, 2, 3, 4].map((i) => memberInfo(i, makeIncarnation(String(i).repeat(16), level)))
    const map = new ClusterMap()
    map.apply({type: 'genesis', clusterId: 'c', replicas: 0, member: members[0]!})
    map.apply({type: 'joined', member: members[1]!})
    map.apply({type: 'joined', member: {...members[2]!, isVoterOnly: true}})
    map.apply({type: 'joined', member: {...members[3]!, isVoterOnly: true, log: 'async'}})
    const links = new Links((id, incarnation) => {
      const sendLoose = (type: number, body: Buffer): void => void this.sent.push({id, type, body})
      return {peerId: id, incarnation, isConnected: true, sendLoose, release: () => undefined} as unknown as Link
    })
    this.links = links
    for (const {id, incarnation} of members) links.of(id, incarnation)
    const host = {queuedBytes: () => this.queuedBytes, flushSoon: () => void this.flushCount++}
    const self = (this.self = {...members[n - 1]!, standalonePort: 1})
    this.relay = new PeerRelay(this.stage.engine.pubsub, {
      links,
      self,
      map: () => map,
      host,
      now: () => this.now,
      stalls: new Stalls(0),
      standing: () => 'leased',
    })
  }

  listener(pattern = '*'): Client {
    const client = this.stage.connect()
    client.call('PSUBSCRIBE', pattern)
    return client
  }

  /** `name`: of a request that its sender may repeat. */
  publish(channel: string, text: string, name?: string, isRepeat = false): number {
    const {pubsub} = this.stage.engine
    pubsub.source = name === undefined ? null : {isRepeat, nameMessage: () => name}
    return pubsub.publish(Buffer.from(channel), Buffer.from(text))
  }

  /** Null: the packets are lost. */
  sendTo(other: RelayNode | null): void {
    this.relay.flush()
    for (const {type, body} of this.sent.splice(0))
      other?.relay.receive(other.links.connectedTo(this.self.id)!, type, body)
  }

  missed(cursor: Cursor, takenAt = 0): string[] {
    const {subscriptions} = this.listener('a*').session
    return this.relay.history
      .behind(cursor, takenAt, subscriptions!, this.now)
      .map((one) => String(one.message.payload))
  }
}

const textsOf = (client: Client): unknown[] => client.replies().map((reply) => (reply as string[]).at(-1))

describe('the relay', () => {
  test('sends the messages of a turn together, to the nodes that serve clients', () => {
    const [sender, receiver] = [new RelayNode(1), new RelayNode(2)]
    const heard = receiver.listener()
    sender.publish('a', 'one', 'request')
    sender.publish('b', '')
    expect(sender.sent).toEqual([])
    expect(sender.flushCount).toBeGreaterThan(0)
    sender.relay.flush()
    expect(sender.sent).toMatchObject([{id: memberInfo(2).id, type: MESSAGE_NUMBERED}])
    sender.sendTo(receiver)
    expect(heard.replies()).toEqual([
      ['pmessage', '*', 'a', 'one'],
      ['pmessage', '*', 'b', ''],
    ])
    // A message from a peer goes no further.
    receiver.relay.flush()
    expect(receiver.sent).toEqual([])
  })

  test('keeps the packet format of level 9', () => {
    const hex = '000000000000f03f 01000000 02000000 00 61 6869'
    const node = new RelayNode(1)
    node.publish('a', 'hi')
    node.relay.flush()
    expect(node.sent[0]!.body.toString('hex')).toBe(hex.replaceAll(' ', ''))
  })

  test('keeps the frame of a message with an id and a publisher', () => {
    const frame = Buffer.from(`010000000200000006${'69'.repeat(16)}${'70'.repeat(16)}03000000616869`, 'hex')
    const names = {id: 'i'.repeat(16), isRepeat: true, publisher: {id: 'p'.repeat(16), generation: 3}}
    const message = {channel: Buffer.from('a'), payload: Buffer.from('hi'), audience: TO_ALL, ...names}
    expect([encodeFrame(message), decodeFrames(frame)]).toEqual([frame, [message]])
  })

  test('makes publishers wait for a slow peer for a while, and skips one that is far behind', () => {
    const node = new RelayNode(1)
    node.relay.roster.receive(node.links.connectedTo(memberInfo(2).id)!, Buffer.alloc(4))
    node.queuedBytes = RELAY_QUEUE_BYTES_MAX
    node.publish('a', 'one')
    node.sendTo(null)
    expect([node.relay.isCongested, node.relay.dropped]).toEqual([true, 0])
    node.now += PEER_WAIT_MS
    node.queuedBytes++
    node.publish('a', 'two')
    node.relay.flush()
    expect([node.relay.isCongested, node.sent, node.relay.dropped]).toEqual([false, [], 1])
  })

  test('makes no publisher wait for a silent peer', () => {
    const node = new RelayNode(1)
    node.queuedBytes = RELAY_QUEUE_BYTES_MAX
    node.publish('a', 'one')
    node.sendTo(null)
    expect(node.relay.isCongested).toBe(false)
  })

  test('counts a peer as listening from its first report until it has been silent for two seconds', () => {
    const {relay, links} = new RelayNode(1)
    const link = links.connectedTo(memberInfo(2).id)!
    const isListeningAt = (now: number): boolean => (relay.roster.tick(now), relay.roster.isListening(link))
    expect(isListeningAt(0)).toBe(false)
    relay.roster.receive(link, Buffer.alloc(4))
    expect([0, 2_000, 2_001].map(isListeningAt)).toEqual([true, true, false])
  })

  test('is starting until it has heard from every peer', () => {
    const [node, peer] = [new RelayNode(1), new RelayNode(2)]
    expect(node.relay.isStarting).toBe(true)
    peer.publish('a', 'one')
    peer.sendTo(node)
    expect(node.relay.isStarting).toBe(false)
  })

  test.each(RELAY_TYPES)('takes no harm from bytes that make no sense, type %i', (type) => {
    const node = new RelayNode(1, 10)
    const listener = node.listener()
    for (const bytes of [[], [1, 2, 3], new Array<number>(8).fill(255), new Array<number>(30).fill(9)])
      node.relay.receive(node.links.connectedTo(memberInfo(2).id)!, type, Buffer.from(bytes))
    expect(listener.replies()).toEqual([])
  })

  test("below level 10, a lost packet closes a subscriber, and moves the cursor of a proxy's past it", () => {
    const [sender, receiver] = [new RelayNode(1), new RelayNode(2)]
    const [direct, listener] = [receiver.listener('other'), receiver.stage.connect()]
    listener.session.proxyToken = 'token'
    listener.send('SUBSCRIBE', 'other')
    listener.replies()
    for (const target of [receiver, null, receiver]) {
      sender.publish('a', 'one')
      sender.sendTo(target)
    }
    expect(listener.replies()).toEqual([['kv-gap'], [expect.stringMatching(/^kv-at \d+:2,/)]])
    expect([direct.isClosed, listener.isClosed]).toEqual([true, false])
  })
})

describe('a request that runs again', () => {
  test('delivers the same message once on each node, and counts its receivers', () => {
    const [first, second] = [new RelayNode(1), new RelayNode(2)]
    const listeners = [first.listener(), second.listener()]
    first.publish('a', 'one', 'request')
    first.sendTo(second)
    expect(second.publish('a', 'one', 'request', true)).toBe(1)
    second.publish('a', 'changed', 'request', true)
    second.publish('a', 'one', 'another request')
    second.sendTo(first)
    for (const listener of listeners) expect(textsOf(listener)).toEqual(['one', 'changed', 'one'])
  })

  test('is remembered when a frozen node sends the original much later', () => {
    const [frozen, other] = [new RelayNode(1), new RelayNode(2)]
    const listener = other.listener('a')
    other.publish('a', 'one', 'request', true)
    for (let i = 0; i <= 2 * RECENT_IDS; i++) other.publish('b', '', String(i))
    frozen.publish('a', 'one', 'request')
    frozen.sendTo(other)
    expect(textsOf(listener)).toEqual(['one'])
  })
})

describe('the history', () => {
  test('has the messages behind a cursor in their order, also those that come after the first replay', () => {
    const [left, next] = [new RelayNode(1), new RelayNode(2)]
    left.publish('a', 'seen')
    const {cursor} = left.relay
    left.publish('a2', 'one')
    left.publish('b', 'of another channel')
    left.publish('a', 'two')
    left.sendTo(next)
    expect([next.missed(cursor), next.relay.history.reaches(cursor, 0)]).toEqual([['one', 'two'], true])
    next.publish('a', 'of an unknown origin')
    next.sendTo(null)
    expect([next.missed(cursor).at(-1), next.missed(cursor, 1).at(-1)]).toEqual(['of an unknown origin', 'two'])
  })

  test.each(['time', 'size'])('knows that it lacks what it has dropped for its %s', (limit) => {
    const node = new RelayNode(1)
    const {cursor} = node.relay
    node.publish('a', 'one')
    if (limit === 'size') node.publish('b', 'x'.repeat(HISTORY_BYTES_MAX))
    node.sendTo(null)
    node.relay.tick(limit === 'time' ? HISTORY_MS + 1 : 0)
    expect([node.missed(cursor), node.relay.history.reaches(cursor, 0)]).toEqual([[], false])
  })
})

test('only some subscriptions can get the notification of a write', () => {
  const patterns = ['*', '__key*__:*', '_?keyspace*', '__keyevent@*__:expired', 'news.*', '__k']
  expect(patterns.map((name) => hearsWrites(PATTERN, name))).toEqual([true, true, true, false, false, false])
  expect(['__keyspace@0__:expired', '*'].map((name) => hearsWrites(CHANNEL, name))).toEqual([true, false])
})
