/**
 * Data dirs that a node must not go on with: it says what happened, why, and what to type, and nothing of them is half
 * loaded.
 *
 * @module-tag release
 */
import {execFile} from 'node:child_process'
import {cpSync, promises, readFileSync, rmSync, writeFileSync} from 'node:fs'
import {syncBuiltinESMExports} from 'node:module'
import {join} from 'node:path'
import {promisify} from 'node:util'
import {expect, test, vi} from 'vitest'
import {encodeBlockHead, readBlock} from '../../../src/datalog/segment/segment-format.ts'
import {encodeFrame} from '../../../src/node/raft-store/format.ts'
import {waitFor} from '../../support/wait.ts'
import {makeFolder} from '../folder.ts'
import {connectTo, fill, liveNode, nodeChild, pipeline, refusalOf, type NodeChild} from '../live-node.ts'
import {HOST} from '../../support/cluster.ts'

/** A folder of this name is on a disk that is mounted for reading only, in this process. */
const READ_ONLY = 'read-only'

const {mkdir} = promises
vi.spyOn(promises, 'mkdir').mockImplementation(async (path, options) => {
  const error = {code: 'EROFS', errno: -30, syscall: 'mkdir'}
  if (String(path).includes(`/${READ_ONLY}/`)) throw Object.assign(new Error('EROFS: read-only file system'), error)
  return mkdir(path, options)
})
syncBuiltinESMExports()

async function killed({process, exited}: NodeChild): Promise<void> {
  process.kill('SIGKILL')
  await exited
}

test('a disk that is mounted for reading only', async () => {
  const error = await refusalOf({dataDir: join(makeFolder(), READ_ONLY)})
  expect(error).toMatchObject({code: 'E_DATA_DIR', message: expect.stringContaining('read-only file system') as string})
  expect(error.hint).toMatch(/mount -o remount,rw.*--data-dir/)
})

test('a folder that a newer kv wrote is left as it is', async () => {
  const dataDir = makeFolder()
  const node = await nodeChild({dataDir, fsync: 'always'})
  await fill(await connectTo(node.port), 100)
  await killed(node)
  const segment = join(dataDir, 'log', '0000000001.kvlog')
  const before = readFileSync(segment)
  const verdict = readBlock(before, 0, 0, 1)
  if (verdict.kind !== 'ok') throw new Error('the log has no head')
  const body = Buffer.from(verdict.block.body)
  body.writeUInt16LE(9, 0)
  const {head} = encodeBlockHead({...verdict.block, segment: 1}, body)
  writeFileSync(segment, Buffer.concat([head, body, before.subarray(verdict.block.end)]))
  const log = await refusalOf({dataDir})
  expect(log).toMatchObject({code: 'E_LOG_FORMAT', message: expect.stringMatching(/a newer kv .* format 9/) as string})
  expect(log.hint).toMatch(/start this node with that version or a newer one; nothing was changed/)

  writeFileSync(segment, before)
  const facts = join(dataDir, 'raft', 'facts')
  const known = readFileSync(facts)
  writeFileSync(facts, encodeFrame({clusterId: ''}, 9))
  const raft = await refusalOf({dataDir})
  expect(raft).toMatchObject({code: 'E_RAFT_STORE', message: expect.stringContaining('by a newer kv') as string})
  expect(raft.hint).toBe(log.hint)

  writeFileSync(facts, known)
  expect((await nodeChild({dataDir})).keys).toBe(100)
}, 60_000)

test('a folder that was copied while it was written has all up to a moment, or is refused', async () => {
  const dataDir = makeFolder()
  const node = await nodeChild({dataDir})
  const client = await connectTo(node.port)
  let count = 0
  let isOver = false
  const writing = (async () => {
    while (!isOver) {
      const names = Array.from({length: 200}, (_, i) => ['SET', `n${count + i}`, 'v'.repeat(500)])
      await pipeline(client, names)
      count += names.length
    }
  })()
  const copies: string[] = []
  for (let i = 0; i < 3; i++) {
    const wanted = count + 5_000
    await waitFor('more is written', () => count >= wanted)
    copies.push(join(makeFolder(), 'copy'))
    await promisify(execFile)('cp', ['-r', dataDir, copies.at(-1)!])
  }
  isOver = true
  await writing
  const taken = await refusalOf({dataDir: copies[0]!})
  expect(taken).toMatchObject({code: 'E_DATA_DIR_IN_USE', hint: expect.stringContaining('copy') as string})
  await killed(node)
  for (const copy of copies) {
    const back = await liveNode({dataDir: copy}).catch((error: unknown) => error as {readonly code: string})
    if ('code' in back) {
      expect(back.code).toMatch(/^E_(LOG|RAFT_STORE|DATA_DIR)/)
      continue
    }
    const reader = await connectTo(back)
    const all = Array.from({length: count}, (_, i) => ['EXISTS', `n${i}`])
    const replies = await pipeline(reader, all)
    const first = replies.indexOf(':0\r\n')
    expect(replies.slice(first < 0 ? count : first)).not.toContain(':1\r\n')
    expect(first).not.toBe(0)
    await back.stop('it was looked at')
  }
}, 120_000)

test('a copy of the folder of a node that runs, wherever either was started, is not a second one', async () => {
  const [first, second] = [makeFolder(), makeFolder()]
  const founder = await nodeChild({dataDir: first})
  const join0 = [{host: HOST, port: founder.port}]
  const other = await nodeChild({dataDir: second, join: join0})
  const copyOf = (dataDir: string): string => {
    const copy = join(makeFolder(), 'copy')
    cpSync(dataDir, copy, {recursive: true})
    // As in another container, where its owner cannot be seen.
    for (const lock of [join(copy, 'lock'), join(copy, 'log', 'log-lock')]) rmSync(lock, {recursive: true, force: true})
    return copy
  }
  const isTwin = {code: 'E_DATA_DIR_IN_USE', message: expect.stringMatching(/runs already, at .*copy/) as string}
  expect(await refusalOf({dataDir: copyOf(first)})).toMatchObject(isTwin)
  const early = copyOf(second)
  await killed(other)
  // Its old address, which the copy remembers, is nobody's now.
  await nodeChild({dataDir: second})
  expect(await refusalOf({dataDir: early})).toMatchObject(isTwin)
  expect(await refusalOf({dataDir: early, join: join0})).toMatchObject(isTwin)
}, 60_000)
