/**
 * Random data goes from real servers into kv, and out to each of them: by files, by payloads and by MIGRATE.
 * REDIS_SERVER and VALKEY_SERVER name newer servers.
 *
 * @module-tag release
 * @module-tag scaled
 */
import {dirname, join} from 'node:path'
import {describe, expect, test} from 'vitest'
import {connectTo} from '../node/live-node.ts'
import {IS_FULL_SIZE, rounds} from '../support/scale.ts'
import {waitFor} from '../support/wait.ts'
import {contentOf, runAll, withoutFieldExpiries} from './content.ts'
import {randomData} from './random-data.ts'
import {PEERS, exportFrom, importInto, newPath, nodeWithDatabases, startPeer, threeNodes, type Peer} from './support.ts'

function dataFor({fieldExpiry}: Peer, seed: number, databases?: number[]): ReturnType<typeof randomData> {
  const hasFieldExpiry = fieldExpiry !== 'drop'
  return randomData({
    seed,
    keys: rounds(40, 80),
    parts: rounds(300, 1200),
    hasFieldExpiry,
    ...(databases && {databases}),
  })
}

describe.each(PEERS)('$name', (peer) => {
  test('its RDB is imported, and exported to every server', async () => {
    const path = newPath('dump.rdb')
    const source = await startPeer(peer, path)
    await runAll(source, [...dataFor(peer, 1), ['SAVE']])
    const wanted = await contentOf(source)
    const nodes = IS_FULL_SIZE ? await threeNodes() : [await nodeWithDatabases()]
    await importInto(nodes.at(-1)!, path)
    expect(await contentOf(nodes[0]!.plain)).toEqual(wanted)
    expect(await contentOf((await nodeWithDatabases({load: [path]})).plain)).toEqual(wanted)
    for (const reader of PEERS) {
      const {fieldExpiry} = reader
      const out = newPath('out.rdb')
      await exportFrom(nodes[0]!, out, {fieldExpiry})
      const found = await contentOf(await startPeer(reader, out))
      expect(found, reader.name).toEqual(fieldExpiry === 'drop' ? withoutFieldExpiries(wanted) : wanted)
    }
  })

  test.each(['yes', 'no'])('its append-only folder is imported, with aof-use-rdb-preamble %s', async (preamble) => {
    const path = newPath('dump.rdb')
    const config = {appendonly: 'yes', 'aof-use-rdb-preamble': preamble, 'aof-timestamp-enabled': 'yes'}
    const source = await startPeer(peer, path, {...config, appendfsync: 'no'})
    const connection = await connectTo(source)
    await runAll(source, [
      ...dataFor(peer, 3, [0, 1, 2, 3]),
      ['SELECT', 0],
      ['MSET', 'n', 1, 'moved', 2],
      ['BGREWRITEAOF'],
    ])
    await waitFor('it is rewritten', async () => /aof_rewrites:1/.test(await connection.call('INFO')))
    await waitFor('that has ended', async () => /aof_rewrite_in_progress:0/.test(await connection.call('INFO')))
    await runAll(source, [
      ...[['MULTI'], ['INCR', 'n'], ['MOVE', 'moved', 5], ['EXEC'], ['SWAPDB', 1, 2], ['SELECT', 1], ['FLUSHDB']],
      ...dataFor(peer, 4, [1, 7]).slice(1),
    ])
    await runAll(source, [['CONFIG', 'SET', 'appendonly', 'no']])
    const node = await nodeWithDatabases()
    await importInto(node, join(dirname(path), 'appendonlydir'))
    const restarted = await startPeer(peer, path, config)
    // Commands do not carry all facts of consumers, and Redis 7.0's XCLAIM makes no consumer that gets nothing.
    const lasting = (name: string, value: unknown): unknown => {
      if (name === 'consumers') return (value as {pending: unknown[]}[]).filter(({pending}) => pending.length > 0)
      return name === 'seen-time' || name === 'entries-read' ? undefined : value
    }
    const comparable = async (port: number): Promise<string> => JSON.stringify(await contentOf(port), lasting)
    expect(JSON.parse(await comparable(node.plain))).toEqual(JSON.parse(await comparable(restarted)))
  })

  test('MIGRATE and FUNCTION RESTORE take its data to kv and back', async () => {
    const source = await startPeer(peer, newPath('dump.rdb'))
    await runAll(
      source,
      dataFor(peer, 5, [2]).filter(([name]) => name !== 'PEXPIREAT'),
    )
    const wanted = await contentOf(source)
    const {plain} = await nodeWithDatabases()
    if (peer.fieldExpiry === 'valkey') await runAll(plain, [['CONFIG', 'SET', 'dump-field-expiry', 'valkey']])
    const keys = Object.keys(wanted).flatMap((name) =>
      name === 'libraries' ? [] : [Buffer.from(name.slice(2), 'latin1')],
    )
    for (const [from, to] of [[source, plain] as const, [plain, source] as const]) {
      const dumped = await (await connectTo(from)).call('FUNCTION', 'DUMP')
      await runAll(to, [['FUNCTION', 'RESTORE', Buffer.from(dumped.slice(dumped.indexOf('\n') + 1, -2), 'latin1')]])
      await runAll(from, [
        ['SELECT', 2],
        ['MIGRATE', '127.0.0.1', to, '', 2, 20_000, 'KEYS', ...keys],
        ['FUNCTION', 'FLUSH'],
      ])
      expect(await contentOf(to)).toEqual(wanted)
      expect(await contentOf(from)).toEqual({libraries: []})
    }
  })
})
