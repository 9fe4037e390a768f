/** A subscriber that a proxy moves from a stopping node to another counts once on every node, at every moment. */
import {expect, test} from 'vitest'
import {DATABASE_PATIENCE_MS} from '../../../../src/constants.ts'
import {Roster} from '../../../../src/core/execution/pubsub/roster.ts'
import {CHANNEL, PATTERN, SHARD} from '../../../../src/core/execution/session/subscriptions.ts'
import {lastWords} from '../../../../src/node/clients/last-words.ts'
import {MOVE} from '../../../../src/protocol/proxy-talk.ts'
import {Stage, type Client} from '../../server-support.ts'
import type {RelayContext} from '../../../../src/core/cluster/engine-port.ts'
import type {Link} from '../../../../src/core/cluster/peer/link.ts'

const [OLD, NEW, THIRD] = [0, 1, 2]
const ONCE = [1, 1, 1, 1]
const NEVER = [0, 0, 0, 0]

/** A node whose reports wait until `deliver` is called. */
class Node {
  readonly index: number
  readonly stage = new Stage()
  readonly roster: Roster
  readonly links: Link[]
  readonly #sent: Buffer[][] = [[], [], []]

  constructor(index: number) {
    this.index = index
    const {pubsub} = this.stage.engine
    this.links = this.#sent.map(
      (sent) =>
        ({isConnected: true, sendLoose: (_: number, body: Buffer) => sent.push(Buffer.from(body))}) as unknown as Link,
    )
    this.roster = new Roster(pubsub, {
      links: {ofMember: (peer: number) => (peer === index ? null : this.links[peer]), isFormer: () => false},
      host: {queuedBytes: () => 0, flushSoon: () => undefined},
      map: () => ({members: [OLD, NEW, THIRD].map((one) => ({index: one, standalonePort: 1}))}),
    } as unknown as RelayContext)
    pubsub.relay = {roster: this.roster, cursor: new Map(), publish: () => null}
    this.roster.tick(0)
  }

  subscribe(move: string): Client {
    const client = this.stage.connect()
    client.session.database = 0
    client.call('KVBATCH', 'ATTACH', 'token-of-this-connection', '', 'default', move)
    for (const command of ['SUBSCRIBE', 'PSUBSCRIBE', 'SSUBSCRIBE']) client.send(command, 'news')
    client.send('KVBATCH', 'REPLAY', '', 0)
    return client
  }

  deliver(...nodes: Node[]): void {
    this.roster.flush()
    for (const {index, roster, links} of nodes)
      for (const body of this.#sent[index]!.splice(0)) roster.receive(links[this.index]!, body)
  }

  get counts(): number[] {
    const {channels, patterns, standaloneShards} = this.stage.engine.pubsub
    return [
      channels.size + this.roster.count(CHANNEL, 'news'),
      standaloneShards.size + this.roster.count(SHARD, 'news'),
      patterns.size + this.roster.countMatching(Buffer.from('news')),
      this.roster.countNames(PATTERN),
    ]
  }
}

/** Three nodes, just after the first has said goodbye to the only subscriber. */
function afterGoodbye(): [Node, Node, Node] {
  const [old, next, third] = [new Node(OLD), new Node(NEW), new Node(THIRD)]
  const {session} = old.subscribe(MOVE.none)
  old.deliver(next, third)
  lastWords(session, old.stage.engine.pubsub, false)
  return [old, next, third]
}

test.each(['old', 'new'])('a moving subscriber counts once if the report of the %s node comes first', (first) => {
  const [old, next, third] = afterGoodbye()
  const leave = (): void => old.deliver(next, third)
  const arrive = (): void => {
    next.subscribe(MOVE.withSubscriptions)
    next.deliver(old, third)
  }
  const wait = (): void => [old, next, third].forEach(({roster}) => roster.tick(2 * DATABASE_PATIENCE_MS))
  for (const step of first === 'old' ? [leave, arrive, wait] : [arrive, leave, wait]) {
    step()
    expect([old.counts, next.counts, third.counts]).toEqual([ONCE, ONCE, ONCE])
  }
})

test('after the move, its changes count at once', () => {
  const [old, next, third] = afterGoodbye()
  old.deliver(third)
  const client = next.subscribe(MOVE.withSubscriptions)
  for (const command of ['UNSUBSCRIBE', 'PUNSUBSCRIBE', 'SUNSUBSCRIBE']) client.send(command)
  client.send('SUBSCRIBE', 'other')
  next.deliver(third)
  expect([third.counts, third.roster.count(CHANNEL, 'other')]).toEqual([NEVER, 1])
})

test('a subscriber that never arrives stops counting', () => {
  const [old, , third] = afterGoodbye()
  old.deliver(third)
  third.roster.tick(DATABASE_PATIENCE_MS + 1)
  expect([third.counts, third.roster.names(CHANNEL)]).toEqual([NEVER, []])
})

test('an arrival counts in the end, also if the old node has ended without its report', () => {
  const [, next, third] = afterGoodbye()
  next.subscribe(MOVE.withSubscriptions)
  next.deliver(third)
  Object.assign(third.links[OLD]!, {isConnected: false})
  third.roster.tick(1_001)
  expect(third.counts).toEqual(ONCE)
})
