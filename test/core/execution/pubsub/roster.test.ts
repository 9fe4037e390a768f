/** What a node knows of the subscribers of another node. */
import {expect, test, vi} from 'vitest'
import {Roster} from '../../../../src/core/execution/pubsub/roster.ts'
import {PATTERN} from '../../../../src/core/execution/session/subscriptions.ts'
import {Stage} from '../../server-support.ts'
import type {Link} from '../../../../src/core/cluster/peer/link.ts'
import type {RelayContext} from '../../../../src/core/cluster/engine-port.ts'

/** A node with these patterns and one peer, whose packets go to `send`. */
function nodeWith(patterns: readonly string[], send: (packet: Buffer) => void): {roster: Roster; link: Link} {
  const stage = new Stage()
  const link = {isConnected: true, sendLoose: (_: number, packet: Buffer) => send(packet)} as unknown as Link
  const roster = new Roster(stage.engine.pubsub, {
    links: {ofMember: () => link},
    host: {queuedBytes: () => 0, flushSoon: () => undefined},
    map: () => ({members: [{index: 1, standalonePort: 1}]}),
  } as unknown as RelayContext)
  stage.connect().send('PSUBSCRIBE', ...patterns)
  roster.tick(0)
  return {roster, link}
}

const MANY = Array.from({length: 300}, (_, i) => `p${i}`)
const FEW = ['p1', 'other']

test.each([
  ['this node', MANY, FEW],
  ['the other node', FEW, MANY],
])('patterns are counted once, without a walk over the many of %s', (_, ours, theirs) => {
  const {roster, link} = nodeWith(ours, () => undefined)
  nodeWith(theirs, (packet) => roster.receive(link, packet)).roster.flush()
  const walks = vi.spyOn(Map.prototype, 'keys')
  const count = roster.countNames(PATTERN)
  const sizes = walks.mock.contexts.map((map) => (map as Map<string, unknown>).size)
  walks.mockRestore()
  expect([count, sizes]).toEqual([MANY.length + 1, [FEW.length]])
})
