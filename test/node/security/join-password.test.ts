/**
 * Nodes of a cluster whose clients need a password find each other with it.
 *
 * @module-tag ci
 */
import {connect} from 'node:net'
import {expect, test} from 'vitest'
import {connectTo, liveNode, refusalOf} from '../live-node.ts'
import {HOST} from '../../support/cluster.ts'

const password = 'open sesame'

test('a node joins with the password of the cluster', async () => {
  const first = await liveNode({password})
  const second = await liveNode({password, join: [{host: HOST, port: first.address.port}]})
  const client = await connectTo(second)
  await client.call('AUTH', password)
  const {members} = JSON.parse((await client.call('CLUSTER', 'PEERS')).split('\r\n')[1]!) as {members: unknown[]}
  expect(members).toHaveLength(2)
})

test('a node that is alone shuts its peer port until a client with the password asks for it', async () => {
  const client = await connectTo(await liveNode({password}))
  await client.call('AUTH', password)
  const peerPort = Number(/"peerPort":(\d+)/.exec(await client.call('CLUSTER', 'STATE'))![1])
  const answerTo = async (bytes: string): Promise<number> => {
    const socket = connect(peerPort, HOST).on('error', () => undefined)
    socket.resume().write(bytes)
    await new Promise((resolve) => socket.on('close', resolve))
    return socket.bytesRead
  }
  expect(await answerTo('this is not the hello of a node')).toBe(0)
  await client.call('CLUSTER', 'PEERS')
  expect(await answerTo('this is not the hello of a node')).toBeGreaterThan(0)
})

test('without it, or with another, it is told what is missing', async () => {
  const first = await liveNode({password})
  const join = [{host: HOST, port: first.address.port}]
  for (const wrong of [{}, {password: 'another'}]) {
    const {code, message, hint} = await refusalOf({...wrong, join})
    expect({code, hint}).toEqual({
      code: 'E_JOIN',
      hint: expect.stringContaining('--password-file'),
    })
    expect(message).toMatch(/password/)
  }
})

test('CLUSTER MEET uses it as well', async () => {
  const [first, second] = [await liveNode({password}), await liveNode({password})]
  const client = await connectTo(second)
  await client.call('AUTH', password)
  expect(await client.call('CLUSTER', 'MEET', HOST, String(first.address.port))).toBe('+OK\r\n')
})
