/**
 * Data commands about all keys mean the whole cluster, for `kv exec` as for the console.
 *
 * @module-tag ci
 */
import type {Socket} from 'node:net'
import {expect, onTestFinished, test} from 'vitest'
import {askAllMasters} from '../../../src/cli/exec/session/all-keys.ts'
import {isList, replyText, type Reply} from '../../../src/client/protocol/reply.ts'
import {startScriptedServer, type ScriptedServer} from '../../client/scripted-server.ts'
import {kv} from '../kv-command.ts'

const addresses = [7, 9, 8].map((n) => ({host: '10.0.0.1', port: n}))

test('SCAN comes to every key of every node, once, and ends with 0', async () => {
  const pages: Readonly<Record<string, readonly [string, readonly string[]]>> = {
    '7 0': ['49152', ['a', 'b']],
    '7 49152': ['0', []],
    '8 0': ['0', ['c']],
    '9 0': ['5', ['d']],
    '9 5': ['0', ['e']],
  }
  const found: string[] = []
  let cursor = '0'
  do {
    const reply = await askAllMasters(['scan', cursor, 'COUNT', 10], {
      addresses,
      ask: async ({port}, [, own, ...options]) => {
        expect(options).toEqual(['COUNT', 10])
        const [next, keys] = pages[`${port} ${String(own)}`]!
        return [Buffer.from(next), keys.map((key) => Buffer.from(key))]
      },
    })
    if (!isList(reply) || !isList(reply[1]!)) throw new Error('no page')
    found.push(...reply[1].map((key) => replyText(key)!))
    cursor = replyText(reply[0])!
  } while (cursor !== '0')
  expect(found).toEqual(['a', 'b', 'c', 'd', 'e'])
})

test('RANDOMKEY finds the only key, and nil where there is none', async () => {
  const ask =
    (sizes: Readonly<Record<number, number>>) =>
    async ({port}: {port: number}, [name]: readonly unknown[]): Promise<Reply> =>
      name === 'DBSIZE' ? (sizes[port] ?? 0) : sizes[port] ? `key of ${port}` : null
  expect(await askAllMasters(['RANDOMKEY'], {addresses, ask: ask({9: 1})})).toBe('key of 9')
  expect(await askAllMasters(['RANDOMKEY'], {addresses, ask: ask({})})).toBe(null)
})

test('FLUSHALL says how far it came', async () => {
  const ask = async ({port}: {port: number}): Promise<Reply> =>
    port === 9 ? {kind: 'error', text: 'ERR no'} : ('OK' as const)
  await expect(askAllMasters(['FLUSHALL'], {addresses, ask})).rejects.toThrow(
    'FLUSHALL emptied 1 of 3 nodes, then 10.0.0.1:9 failed: ERR no',
  )
})

/** Two servers that share the buckets; each answers with what is made for its number. */
async function twoMasters(answer: (n: number, name: string, socket: Socket) => string | undefined): Promise<string> {
  const servers: ScriptedServer[] = []
  const range = (i: number): string =>
    `*3\r\n:${i * 8192}\r\n:${i * 8192 + 8191}\r\n*2\r\n$9\r\n127.0.0.1\r\n:${servers[i]!.address.port}\r\n`
  for (const n of [1, 2])
    servers.push(
      await startScriptedServer(([name], socket) => {
        if (name === 'CLUSTER') return `*2\r\n${range(0)}${range(1)}`
        return answer(n, name!.toUpperCase(), socket)
      }),
    )
  onTestFinished(async () => void (await Promise.all(servers.map((server) => server.stop()))))
  return `127.0.0.1:${servers[1]!.address.port}`
}

test('kv exec adds up what the masters say', async () => {
  const KV_NODE = await twoMasters((n, name) =>
    name === 'DBSIZE' ? `:${n}\r\n` : name === 'KEYS' ? `*1\r\n$2\r\nk${n}\r\n` : undefined,
  )
  const env = {KV_NODE}
  expect(await kv(['exec', 'dbsize'], {env})).toEqual({exit: 0, stdout: '3\n', stderr: ''})
  expect(await kv(['exec', 'KEYS', '*'], {env})).toEqual({exit: 0, stdout: 'k1\nk2\n', stderr: ''})
  const {stdout} = await kv(['exec', '--json', 'DBSIZE'], {env})
  expect(JSON.parse(stdout)).toEqual({reply: 3, node: KV_NODE})
})

test('monitor in the console is of all masters, and of one with on', async () => {
  const KV_NODE = await twoMasters((n, name, socket) => {
    if (name !== 'MONITOR') return name === 'COMMAND' ? '*0\r\n' : undefined
    // Nobody else would end it.
    socket.end(`+OK\r\n+seen by ${n}\r\n`)
    return undefined
  })
  const all = await kv(['repl'], {env: {KV_NODE}, input: 'monitor\n'})
  expect(all.stdout.split('\n').sort()).toEqual(['', 'OK', 'OK', 'seen by 1', 'seen by 2'])
  expect(all.stderr.match(/closed the connection/g)).toHaveLength(2)
  const one = await kv(['repl'], {env: {KV_NODE}, input: `on ${KV_NODE} monitor\n`})
  expect(one.stdout).toBe('OK\nseen by 2\n')
})
