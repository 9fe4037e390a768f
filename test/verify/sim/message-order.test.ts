/**
 * A node that has left the cluster still has clients for a moment. One connection's messages keep their order on their
 * way to that node and from it, although one link is slow.
 */
import {expect, test} from 'vitest'
import {runScenario} from '../../../src/verify/sim/scenario.ts'
import {encode} from '../../../src/verify/sim/sim-client.ts'
import {OPTIONS} from './scenarios/batches.scenario.ts'
import {Route} from './scenarios/route.ts'
import {Line} from './scenarios/sender.ts'
import type {Script, Stage} from '../../../src/verify/sim/stage.ts'

type Role = 'entry' | 'master' | 'subscriber'

const DELAY_MS = 60
/** Far less than the two seconds after which a node gives up a call. */
const ANSWER_MS = 500
/** A request that publishes the text, by the node that sends its message out. */
const PUBLISHES_ON = {
  entry: (text: string) => ['PUBLISH', 'news', text],
  master: (text: string) => ['EVAL', "return redis.call('PUBLISH', 'news', ARGV[1])", '1', 'key', text],
}

function slowDown(stage: Stage, from: number, to: number): void {
  const node = stage.node(to)
  const receive = node.receive.bind(node)
  node.receive = (id, ...rest) => {
    if (id === stage.sim.ids[from]) stage.sim.schedule.after(DELAY_MS, () => receive(id, ...rest))
    else receive(id, ...rest)
  }
}

/** Collects the texts of the messages that reach the node. */
function listen(stage: Stage, i: number, texts: string[]): void {
  const {pubsub} = stage.node(i).engine
  const deliver = pubsub.deliver.bind(pubsub)
  pubsub.deliver = (message, place) => {
    texts.push(message.payload.toString())
    return deliver(message, place)
  }
}

test.each([
  ['subscriber', 'entry', 'master'],
  ['subscriber', 'master', 'entry'],
  ['entry', 'entry', 'master'],
  ['entry', 'master', 'entry'],
] as const)('messages keep their order when the %s node leaves and those of the %s are slow', (leaver, slow, fast) => {
  const [sent, got]: [string[], string[]] = [[], []]
  const {violations} = runScenario({
    name: 'messages during a leave',
    options: {...OPTIONS, hasSubscribers: true},
    *script(stage) {
      const route = yield* Route.open(stage)
      const nodes: Record<Role, number> = {entry: route.entry, master: route.master, subscriber: route.replica}
      const line = new Line(route.node(route.entry), route.database)
      function* publish(on: keyof typeof PUBLISHES_ON): Script {
        sent.push(String(sent.length))
        line.write(encode(PUBLISHES_ON[on](sent.at(-1)!)))
        yield stage.must('the publisher has its reply', () => line.replies.length === sent.length, ANSWER_MS)
      }
      listen(stage, nodes.subscriber, got)
      slowDown(stage, nodes[slow], nodes.subscriber)
      stage.leave(nodes[leaver])
      while (!stage.node(nodes[leaver]).cluster.isGone) {
        yield* publish(slow)
        yield stage.wait(DELAY_MS / 4)
      }
      for (const on of [fast, slow, fast, slow, fast]) yield* publish(on)
      yield stage.until('all messages have arrived', () => got.length >= sent.length)
    },
  })
  expect([violations, got]).toEqual([[], sent])
})
