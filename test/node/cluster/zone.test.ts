/**
 * Clients that prefer a copy near them find a node's zone where Valkey has it.
 *
 * @module-tag release
 */
import {expect, test} from 'vitest'
import {waitFor} from '../../support/wait.ts'
import {connectTo, liveNode} from '../live-node.ts'
import {HOST} from '../../support/cluster.ts'

test('a zone that has a name is in INFO, HELLO and CONFIG of its node, and in CLUSTER SLOTS of all', async () => {
  const first = await liveNode({zone: 'eu-1a'})
  const named = await connectTo(first)
  expect(await named.call('INFO', 'server')).toContain('\navailability_zone:eu-1a\r')
  expect(await named.call('HELLO', '2')).toMatch(/^\*18\r\n.*availability_zone\r\n\$5\r\neu-1a\r\n$/s)
  expect(await named.call('CONFIG', 'GET', 'availability-zone')).toContain('eu-1a')
  expect(await named.call('CONFIG', 'SET', 'availability-zone', 'eu-1b')).toContain('restart with --zone')

  const plain = await connectTo(await liveNode({join: [{host: HOST, port: first.address.port}]}))
  expect(await plain.call('INFO', 'server')).not.toContain('availability_zone')
  expect(await plain.call('HELLO', '2')).toMatch(/^\*16\r\n/)
  const slots = await waitFor('it has buckets', async () => {
    const reply = await plain.call('CLUSTER', 'SLOTS')
    return reply.includes('\r\n*0\r\n') && reply
  })
  expect(slots).toContain('*2\r\n$17\r\navailability-zone\r\n$5\r\neu-1a\r\n')
})
