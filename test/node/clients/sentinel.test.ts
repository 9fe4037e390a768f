/** SENTINEL on the standalone port of one node, and what a client without the password may say. */
import {expect, it} from 'vitest'
import {withConnection} from '../../support/raw-connection.ts'
import {liveNode} from '../live-node.ts'
import type {NodeOptions} from '../../../src/node/options.ts'

async function start(options: Partial<NodeOptions>) {
  const node = await liveNode({standalonePort: 0, ...options})
  /** The reply to the last of these lines, on a new connection. */
  const on =
    (port: number) =>
    (...lines: string[]) =>
      withConnection(port, async (connection) => {
        let reply = ''
        for (const line of lines) reply = await connection.call(...line.split(' '))
        return reply
      })
  return {node, standalone: on(node.standalone!.port), cluster: on(node.address.port)}
}

it('names itself under any name, on the standalone port only', async () => {
  const {node, standalone, cluster} = await start({sentinelNames: ['jobs', 'mymaster']})
  const port = String(node.standalone!.port)
  expect(await standalone('sentinel get-master-addr-by-name x')).toBe(
    `*2\r\n$9\r\n127.0.0.1\r\n$${port.length}\r\n${port}\r\n`,
  )
  expect(await standalone('SENTINEL MASTERS')).toMatch(/^\*2\r.*mymaster.*jobs/s)
  expect(await standalone('HELLO 3', 'SENTINEL MASTER x')).toMatch(/^%/)
  expect(await standalone('SENTINEL SLAVES x')).toBe('*0\r\n')
  expect(await standalone('CLIENT SETINFO lib-name Lettuce', 'SENTINEL SLAVES x')).toContain(`127.0.0.1:${port}`)
  expect(await standalone('SENTINEL SENTINELS x')).toBe('*0\r\n')
  expect(await standalone('SENTINEL MYID')).toContain(node.nodeId)
  expect(await standalone('SENTINEL CKQUORUM x')).toMatch(/^\+OK 1 usable/)
  expect(await standalone('SENTINEL HELP')).toContain('REPLICAS <master-name>')
  expect(await standalone('SENTINEL FAILOVER x')).toContain('fails over by itself')
  expect(await standalone('SENTINEL NO')).toContain('Try SENTINEL HELP')
  for (const line of ['SENTINEL', 'SENTINEL MASTER']) expect(await standalone(line)).toContain('wrong number')
  expect(await cluster('SENTINEL MASTERS')).toContain("unknown command 'SENTINEL'")
})

it('wants the password, and says how to do without', async () => {
  const {standalone} = await start({password: 'p'})
  expect(await standalone('SENTINEL MASTERS')).toMatch(/^-NOAUTH.*--sentinel-open/)
  for (const line of ['HELLO 3', 'PING', 'SUBSCRIBE +switch-master']) expect(await standalone(line)).toMatch(/^-NOAUTH/)
  expect(await standalone('AUTH p', 'SENTINEL MASTERS')).toContain('mymaster')
})

it('opens only what is said to a sentinel', async () => {
  const {standalone, cluster} = await start({password: 'p', isSentinelOpen: true})
  for (const line of ['SENTINEL MASTERS', 'HELLO 3', 'PING', 'SUBSCRIBE +switch-master', 'PSUBSCRIBE [-+]sdown']) {
    expect(await standalone(line)).not.toMatch(/^-/)
    expect(await cluster(line)).toMatch(/^-/)
  }
  for (const line of ['GET a', 'INFO', 'CLIENT LIST', 'PSUBSCRIBE *', 'SUBSCRIBE +sdown news', 'PUBLISH +sdown x']) {
    expect(await standalone('HELLO 3', line)).toMatch(/^-NOAUTH/)
  }
})
