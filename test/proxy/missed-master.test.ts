import {describe, expect, test} from 'vitest'
import {Rig} from './rig.ts'

describe('a node that cannot reach a master', () => {
  function waitingFor(request: string): Rig {
    const rig = Rig.attached()
    const {endpoint} = rig.node
    rig.send(request)
    endpoint.status = {...endpoint.status!, missesMaster: true}
    return rig
  }

  test.each(['GET a', 'INCR a'])('is left, and another node gets %s', (request) => {
    const rig = waitingFor(request)
    const {endpoint} = rig.node
    rig.pass(50)
    expect(rig.node.endpoint).not.toBe(endpoint)
    rig.node.greet()
    expect(rig.node.got()).toContain(request)
  })

  test('keeps a request that cannot be repeated', () => {
    const rig = waitingFor('MOVE a 1')
    rig.pass(50)
    expect([rig.links.length, rig.read()]).toEqual([1, ''])
  })

  test('keeps its requests if no other node is better', () => {
    const rig = waitingFor('GET a')
    rig.setStatus({missesMaster: true})
    rig.pass(50)
    expect(rig.links).toHaveLength(1)
  })
})
