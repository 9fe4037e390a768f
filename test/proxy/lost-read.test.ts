/** When the proxy stops repeating a read, because the read itself may be what kills the nodes. */
import {describe, expect, test} from 'vitest'
import {DATABASE_PATIENCE_MS} from '../../src/constants.ts'
import {ERR_OUTCOME_UNKNOWN} from '../../src/protocol/kvbatch.ts'
import {CONNECT_MS} from '../../src/proxy/limits.ts'
import {Rig} from './rig.ts'
import type {Endpoint} from '../../src/proxy/nodes/node-list.ts'

const UNKNOWN = `-${ERR_OUTCOME_UNKNOWN}`

describe('a read that loses two connections', () => {
  /** `then` changes what the proxy knows of the first node. The second node has just closed its connection. */
  function lostTwice(then: Partial<Endpoint>, secondRunsMs = 0): {rig: Rig; second: Endpoint} {
    const rig = Rig.attached()
    rig.send('KEYS *')
    Object.assign(rig.node.endpoint, then)
    rig.node.die()
    rig.node.greet()
    rig.pass(secondRunsMs)
    const second = rig.node.endpoint
    rig.node.die()
    return {rig, second}
  }

  function expectRepeat(rig: Rig): void {
    rig.node.greet()
    expect([rig.read(), rig.node.got()]).toEqual(['', ['KEYS *']])
    rig.node.say('*0')
    expect(rig.read()).toBe('*0')
  }

  test.each<[string, (rig: Rig) => void]>([
    ['refuses the next connection', (rig) => rig.node.die()],
    ['has restarted', (rig) => rig.node.greet('-LOADING Redis is loading the dataset in memory')],
    ['does not answer', (rig) => rig.pass(CONNECT_MS + 100)],
  ])('reaches no third node if the first has died and the second %s', (_, fail) => {
    const {rig, second} = lostTwice({health: 'refuses'})
    expect(rig.node.endpoint).toBe(second)
    fail(rig)
    expect(rig.read()).toBe(UNKNOWN)
    expect(rig.links.slice(2).flatMap((link) => link.got())).not.toContain('KEYS *')
  })

  test('gets its error at once if it has no time left', () => {
    const {rig} = lostTwice({health: 'refuses'}, DATABASE_PATIENCE_MS)
    expect(rig.read()).toBe(UNKNOWN)
  })

  test('runs again on the second node if that node is alive', () => {
    const {rig, second} = lostTwice({health: 'refuses'})
    expect(rig.node.endpoint).toBe(second)
    expectRepeat(rig)
  })

  test('ends with an error if the second node closes every connection on it', () => {
    const {rig, second} = lostTwice({health: 'refuses'})
    for (let ms = 0; ms < DATABASE_PATIENCE_MS; ms += 1_000) {
      rig.pass(500)
      expect([rig.read(), rig.node.endpoint]).toEqual(['', second])
      rig.node.greet()
      rig.pass(500)
      rig.node.die()
    }
    expect(rig.read()).toBe(UNKNOWN)
  })

  test.each<[string, Partial<Endpoint>]>([
    ['answers', {}],
    ['answers, but is stopping', {state: 'stopping'}],
    ['answers, but misses a master', {status: {...Rig.attached().node.endpoint.status!, missesMaster: true}}],
  ])('runs again if the second node dies and the first one %s', (_, first) => {
    const {rig, second} = lostTwice(first)
    expect(rig.node.endpoint).not.toBe(second)
    expectRepeat(rig)
  })

  test('does not count a node that an earlier read has lost', () => {
    const rig = Rig.attached()
    rig.send('MULTI', 'GET a')
    rig.node.say('-NOPERM no')
    rig.node.endpoint.health = 'refuses'
    rig.node.die()
    expect(rig.read()).toBe(`-NOPERM no|${UNKNOWN}`)
    rig.send('KEYS *')
    rig.node.greet()
    const second = rig.node.endpoint
    rig.node.die()
    expect(rig.node.endpoint).not.toBe(second)
    expectRepeat(rig)
  })
})
