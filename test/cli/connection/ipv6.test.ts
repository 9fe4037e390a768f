/**
 * A cluster on IPv6 addresses: nodes that join, redirects, the command line and the client library.
 *
 * @module-tag release
 */
import {networkInterfaces} from 'node:os'
import {expect, onTestFinished, test} from 'vitest'
import {nodeAddresses} from '../../../src/tools/text/addresses.ts'
import {Router} from '../../../src/client/routing/router.ts'
import {connect} from '../../../src/client/index.ts'
import {formatAddress} from '../../../src/base/address.ts'
import {replyText} from '../../../src/client/protocol/reply.ts'
import {liveNode} from '../../node/live-node.ts'
import {waitFor} from '../../support/wait.ts'
import {kv} from '../kv-command.ts'

const HOST = '::1'

test('nodes join, MOVED is followed, and each is named in brackets', async (context) => {
  const addresses = Object.values(networkInterfaces()).flat()
  if (!addresses.some((one) => one?.address === HOST)) context.skip(`this machine has no ${HOST}`)
  const {address} = await liveNode({host: HOST})
  const second = await liveNode({host: HOST, join: [address]})
  const node = formatAddress(address)
  expect(node).toBe(`[::1]:${address.port}`)
  const client = Router.forTool(nodeAddresses(node))
  onTestFinished(() => client.close())
  await waitFor('both have buckets', async () => {
    await client.refresh()
    return client.map.masters.length === 2
  })
  const keys = Array.from({length: 20}, (_, i) => `k${i}`)
  const library = await connect(node)
  onTestFinished(() => library.close())
  for (const key of keys) await library.set(key, key)
  const homes = new Set<string>()
  for (const key of keys) {
    const {reply, from} = await client.sendTo(address, ['GET', key])
    expect(replyText(reply)).toBe(key)
    homes.add(formatAddress(from))
  }
  expect(homes).toEqual(new Set([node, formatAddress(second.address)]))
  expect(await kv(['exec', '-n', node, 'DBSIZE'])).toEqual({exit: 0, stdout: '20\n', stderr: ''})
  const list = await kv(['node', 'list', '-n', `::1:${address.port}`, '--json'])
  expect(list).toMatchObject({exit: 0, stdout: expect.stringContaining('"host":"::1"') as string})
})
