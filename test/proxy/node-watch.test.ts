/** How the proxy learns which ports it may use. */
import {expect, test} from 'vitest'
import {NodeWatch} from '../../src/proxy/nodes/node-watch.ts'
import {Rig, type FakeNode} from './rig.ts'

/** Nodes 1 to 3, of which the first that is up is master of database 0. */
function listing(...states: string[]): string {
  const master = states.indexOf('up')
  const rows = states.map((state, i) => `*5|+id|+kv|:${i + 1}|+${state}|${i === master ? '*1|:0' : '*0'}`)
  return [`*${rows.length}`, ...rows].join('|')
}

function watched(): {rig: Rig; probes: FakeNode[]; pass: (ms: number, answering: readonly FakeNode[]) => void} {
  const rig = new Rig()
  const watch = new NodeWatch(rig, {})
  watch.tick()
  const pass = (ms: number, answering: readonly FakeNode[]): void => {
    for (let left = ms; left > 0; left -= 50) {
      rig.jump(50)
      watch.tick()
      for (const probe of answering) if (probe.got().length > 0) probe.say('+on 0 error')
    }
  }
  return {rig, probes: [...rig.links], pass}
}

test('the topology comes from the node that has applied the most', () => {
  const {rig, probes} = watched()
  probes[1]!.greet('+on 9 close')
  expect(probes[1]!.got()).toEqual(['KVBATCH NODES'])
  probes[1]!.say(listing('down', 'up', 'up'))
  probes[0]!.greet('+on 8 error')
  expect(probes[0]!.got()).toEqual([])
  expect([rig.nodes.choose(0, null)?.name, rig.nodes.hello?.onUnknownOutcome]).toEqual(['kv:2', 'close'])
  expect(probes.map(({endpoint}) => endpoint.isDead)).toEqual([true, false, false])
})

test('a node that has left the cluster is forgotten', () => {
  const {rig, probes} = watched()
  probes[0]!.greet()
  probes[0]!.say(listing('up', 'up'))
  expect([[...rig.nodes.endpoints.keys()], probes[2]!.state]).toEqual([['kv:1', 'kv:2'], 'closed'])
})

test('without the permission to list nodes it warns once, and still finds a silent node', () => {
  const {rig, probes, pass} = watched()
  for (const probe of probes) {
    probe.greet()
    probe.got()
    probe.say('-NOAUTH Authentication required.')
  }
  expect(rig.warnings).toEqual([expect.stringContaining('may not list the nodes')])
  // A frozen proxy learns nothing about the nodes.
  pass(200, probes.slice(1))
  rig.jump(600_000)
  pass(500, probes.slice(1))
  expect(probes[0]!.endpoint.isDead).toBe(false)
  pass(1_000, probes.slice(1))
  expect(probes.map(({endpoint}) => endpoint.health)).toEqual(['silent', 'answers', 'answers'])
})

test.each(['-LOADING wait', '-DENIED protected mode', 'HTTP/1.1 400 Bad Request'])(
  'a port that says %s is not used',
  (reply) => {
    const {rig, probes} = watched()
    probes[0]!.say(reply)
    expect(rig.nodes.choose(0, null)?.name).not.toBe('kv:1')
  },
)
