/**
 * Scripts through the proxy, in a spread database on three masters.
 *
 * @module-tag ci
 */
import {hash} from 'node:crypto'
import {expect, onTestFinished, test} from 'vitest'
import {ProxyProcess, pipeline, startNodes} from './proxy-process.ts'

const KEYS = [...'abcdefghijkl']

test('EVALSHA finds a script on every master right after its EVAL, alone or in a transaction', async () => {
  const cluster = await startNodes(3, {spread: 0})
  onTestFinished(() => cluster.stop())
  const proxy = await ProxyProcess.start(cluster.nodes.map(({standalonePort}) => standalonePort))
  onTestFinished(() => proxy.stop())
  const client = await proxy.client()
  const ways = {
    alone: async (request: string) => (await pipeline(client, request))[0],
    'in a transaction': async (request: string) =>
      ((await pipeline(client, 'MULTI', request, 'EXEC'))[2] as string[])[0],
  }
  let count = 0
  for (const [firstWay, sendFirst] of Object.entries(ways))
    for (const [laterWay, sendLater] of Object.entries(ways))
      for (const first of KEYS.slice(0, 4)) {
        const source = `return(KEYS[1])--${count++}`
        await sendFirst(`EVAL ${source} 1 ${first}`)
        const replies = []
        for (const key of KEYS) replies.push(await sendLater(`EVALSHA ${hash('sha1', source)} 1 ${key}`))
        expect(replies, `EVAL ${firstWay}, EVALSHA ${laterWay}`).toEqual(KEYS)
      }
})
