/** Nodes on different machines that would be known by an address of one machine only. */
import {expect, test} from 'vitest'
import {requireReach} from '../../../src/node/cluster/find-peers.ts'

const asked = {host: 'a.example', port: 7379}
const apart = {local: '::ffff:10.0.0.2', remote: '::ffff:10.0.0.1'}

test.each([
  ['on one machine', {local: '127.0.0.1', remote: '127.0.0.1'}, '127.0.0.1', '127.0.0.1'],
  ['on one machine, by its own name', {local: '10.0.0.1', remote: '10.0.0.1'}, '127.0.0.1', '127.0.0.1'],
  ['both known by what others reach', apart, '10.0.0.2', '10.0.0.1'],
])('%s: nothing to say', (_, ends, host, itsHost) => {
  expect(() => requireReach(ends, {host, listensOn: host}, asked, itsHost)).not.toThrow()
})

test.each([
  ['it listens on all addresses', '127.0.0.1', '0.0.0.0', '10.0.0.1', 'start it with --announce 10.0.0.2'],
  ['it listens on this machine only', '127.0.0.1', '127.0.0.1', '10.0.0.1', 'start it with --host 10.0.0.2'],
  ['the other is hidden', '10.0.0.2', '0.0.0.0', '127.0.0.1', 'start a.example:7379 with --announce a.example'],
])('%s: the missing flag is named', (_, host, listensOn, itsHost, hint) => {
  expect(() => requireReach(apart, {host, listensOn}, asked, itsHost)).toThrow(
    expect.objectContaining({code: 'E_ADDRESS', hint}),
  )
})
