/**
 * With the default fsync mode, a reply waits until its change is in the journal's file, so that a kill loses nothing.
 */
import {expect, onTestFinished, test, vi} from 'vitest'
import {nodeLogFileSystem} from '../../../src/datalog/log-fs.ts'
import {LARGE_BODY_BYTES} from '../../../src/record/log-entry.ts'
import {tempDir} from '../../support/temp.ts'
import {waitFor} from '../../support/wait.ts'
import {connectTo, liveNode, nodeChild, pipeline} from '../live-node.ts'
import type {RawConnection} from '../../support/raw-connection.ts'
import {untilAtRest, isWholeWith} from '../../support/cluster.ts'

const LARGE = Buffer.alloc(LARGE_BODY_BYTES + 1, 'v')

/** Makes the background writes and syncs of the journal in this data dir wait, between `block` and `release`. */
function blockableDisk(dataDir: string): {block(): void; release(): void; readonly waiting: string[]} {
  const {openSegment} = {...nodeLogFileSystem}
  const waiting: string[] = []
  let gate: PromiseWithResolvers<void> | null = null
  const pass = async (call: string): Promise<void> => {
    if (gate !== null) waiting.push(call)
    await gate?.promise
  }
  const spy = vi.spyOn(nodeLogFileSystem, 'openSegment').mockImplementation(async (path) => {
    const file = await openSegment(path)
    if (!path.startsWith(dataDir)) return file
    return {
      ...file,
      append: (buffers) => pass('write').then(() => file.append(buffers)),
      sync: () => pass('sync').then(() => file.sync()),
    }
  })
  onTestFinished(() => spy.mockRestore())
  const release = (): void => {
    gate?.resolve()
    gate = null
  }
  return {waiting, block: () => void (gate = Promise.withResolvers()), release}
}

/** Sends a request. `reply` is null until it is answered. */
function send(client: RawConnection, ...request: (string | Buffer)[]): {reply: string | null} {
  const sent: {reply: string | null} = {reply: null}
  void pipeline(client, [request]).then(([reply]) => (sent.reply = reply!))
  return sent
}

/** Many round trips, so that a reply that does not wait has arrived. */
async function readOften(client: RawConnection, key: string): Promise<void> {
  for (let i = 0; i < 50; i++) expect(await client.call('GET', key)).toBe('$3\r\nold\r\n')
}

test.each([
  ['a large write', LARGE, 'write'],
  ['a write during a sync', Buffer.from('small'), 'sync'],
])('%s and the writes behind it wait for the file, and reads of other keys go on', async (_, value, cause) => {
  const dataDir = tempDir('unwritten').path
  const disk = blockableDisk(dataDir)
  const {port} = (await liveNode({dataDir, standalonePort: 0})).standalone!
  const [writer, other, reader, watcher] = await Promise.all([port, port, port, port].map((one) => connectTo(one)))
  await reader!.call('SET', 'idle', 'old')
  disk.block()
  onTestFinished(() => disk.release())
  if (cause === 'sync') {
    // The earlier write may be synced already, so a sync needs another one.
    send(await connectTo(port), 'INCR', 'unsynced')
    await waitFor('a sync runs', () => disk.waiting.includes('sync'))
  }
  const first = send(writer!, 'SET', 'first', value)
  await waitFor('the write has run', async () => (await reader!.call('INFO', 'commandstats')).includes('_set:calls=2,'))
  await waitFor('the write is in the background', () => disk.waiting.includes('write'))
  const [behind, read] = [send(other!, 'INCR', 'behind'), send(watcher!, 'EXISTS', 'first')]
  await readOften(reader!, 'idle')
  expect([first.reply, behind.reply, read.reply]).toEqual([null, null, null])
  disk.release()
  await waitFor('all are answered', () => [first, behind, read].every(({reply}) => reply !== null))
  expect([first.reply, behind.reply, read.reply]).toEqual(['+OK\r\n', ':1\r\n', ':1\r\n'])
})

test("a large write waits for its replica's file too", {tags: ['ci']}, async () => {
  const dataDir = tempDir('unwritten').path
  const disk = blockableDisk(dataDir)
  const master = await liveNode({dataDir: tempDir('unwritten').path})
  await liveNode({dataDir, join: [master.address]})
  await untilAtRest(master, isWholeWith(2))
  const [writer, reader] = [await connectTo(master), await connectTo(master)]
  let tag = 0
  while ((await reader.call('SET', `{t${tag}}idle`, 'old')) !== '+OK\r\n') tag++
  disk.block()
  onTestFinished(() => disk.release())
  const large = send(writer, 'SET', `{t${tag}}large`, LARGE)
  await waitFor('the replica writes in the background', () => disk.waiting.includes('write'))
  await readOften(reader, `{t${tag}}idle`)
  expect(large.reply).toBeNull()
  disk.release()
  await waitFor('it is answered', () => large.reply === '+OK\r\n')
})

test('a kill right after the replies loses neither a large write nor the one behind it', {tags: ['ci']}, async () => {
  const options = {dataDir: tempDir('unwritten').path}
  const node = await nodeChild(options)
  const value = Buffer.alloc(5 * LARGE_BODY_BYTES, 'v')
  await pipeline(await connectTo(node.port), [
    ['SET', 'large', value],
    ['SET', 'small', 'x'],
  ])
  node.process.kill('SIGKILL')
  await node.exited
  const client = await connectTo((await nodeChild(options)).port)
  expect([await client.call('STRLEN', 'large'), await client.call('STRLEN', 'small')]).toEqual([
    `:${value.length}\r\n`,
    ':1\r\n',
  ])
})
