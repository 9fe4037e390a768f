/**
 * `kv backup` of one node: what the file has, and what is left when it cannot be written or read. e2e/backup.test.ts
 * has clusters under load.
 */
import {readdirSync, readFileSync, statSync, writeFileSync} from 'node:fs'
import {join} from 'node:path'
import {crc32} from 'node:zlib'
import {afterAll, beforeAll, describe, expect, test} from 'vitest'
import {sha1} from '../../../src/base/native/sha1.ts'
import {openContent} from '../../../src/datalog/rebuild/open-content.ts'
import {nodeFileSystem, type FileSystem} from '../../../src/disk/durable-file.ts'
import {WAS_WRITTEN} from '../../../src/protocol/backup.ts'
import {connectTo, liveNode, refusalOf} from '../../node/live-node.ts'
import {readContent, send, WRITES} from '../../released/content.ts'
import {TYPE_READS, TYPE_WRITES, CODE} from '../../released/types.ts'
import {startKv} from '../../support/kv.ts'
import {tempDir} from '../../support/temp.ts'
import {waitFor} from '../../support/wait.ts'
import {backUp} from './support.ts'
import type {TestServer} from '../../support/server.ts'

let node: TestServer
let good: string

beforeAll(async () => {
  node = await startKv()
  await send(node.port, [...WRITES, ...TYPE_WRITES, ...CODE])
  await send(node.port, [['ACL', 'SETUSER', 'reader', 'on', '>pw', '~shop:*', '+@all']])
  good = (await backUp(node.port)).path
})
afterAll(() => node.stop())

test('a restored node has every type, the users, the functions and the scripts', async () => {
  const {port} = (await liveNode({load: [good]})).address
  const reads = [...TYPE_READS, ['ACL', 'LIST'], ['EVALSHA', sha1('return 1'), '0']]
  expect(await send(port, reads)).toEqual(await send(node.port, reads))
  expect(await readContent(port)).toEqual(await readContent(node.port))
  expect(statSync(good).mode & 0o777).toBe(0o600)
})

describe('a backup that fails leaves no file', () => {
  async function failure(options: Parameters<typeof backUp>[1], access = {}): Promise<unknown> {
    const folder = tempDir('backup').path
    const error = await backUp(node.port, {path: join(folder, 'b'), ...options}, access).catch((one: unknown) => one)
    expect(readdirSync(folder)).toEqual([])
    return error
  }

  test('on a full disk', async () => {
    const full = Object.assign(new Error('no space left on device'), {code: 'ENOSPC'})
    const fs: FileSystem = {
      ...nodeFileSystem,
      open: async (...args) => {
        const file = await nodeFileSystem.open(...args)
        return {...file, write: (bytes) => (bytes.length > 100 ? Promise.reject(full) : file.write(bytes))}
      },
    }
    expect(await failure({fs})).toMatchObject({code: 'E_BACKUP', hint: expect.stringContaining('Make room')})
  })

  test.each(['copy', 'check'])('after Ctrl-C in the phase %s', async (when) => {
    const abort = new AbortController()
    const onProgress = ({phase}: {phase: string}): void => void (phase === when && abort.abort())
    expect(await failure({signal: abort.signal, onProgress})).toMatchObject({code: 'E_INTERRUPTED'})
  })

  test('for a user who may not read all keys', async () => {
    const passwordFile = join(tempDir('password').path, 'pw')
    writeFileSync(passwordFile, 'pw\n')
    const error = await failure({}, {user: 'reader', 'password-file': passwordFile})
    expect(error).toMatchObject({code: 'E_BACKUP', message: expect.stringContaining('may not read all keys')})
  })
})

test.each(['before', 'meanwhile'])('a file that was there %s is not replaced', async (when) => {
  const folder = tempDir('backup').path
  const path = join(folder, 'b')
  const write = (): void => writeFileSync(path, 'mine')
  if (when === 'before') write()
  await expect(backUp(node.port, {path, onProgress: write})).rejects.toMatchObject({
    message: expect.stringContaining('exists'),
  })
  expect([readdirSync(folder), readFileSync(path, 'utf8')]).toEqual([['b'], 'mine'])
})

describe('a bad file is refused', () => {
  function copyOf(bytes: Buffer): string {
    const path = join(tempDir('backup').path, 'bad')
    writeFileSync(path, bytes)
    return path
  }
  const survey = async (bytes: Buffer): Promise<unknown> => (await openContent(copyOf(bytes))).survey()

  test('wherever it is cut or changed', async () => {
    const bytes = readFileSync(good)
    const firstBlockEnd = 36 + 9 + bytes.readUInt32LE(40)
    for (const at of [8, 20, 35, 36, 41, 44, 45, bytes.length >> 1, firstBlockEnd, bytes.length - 1]) {
      await expect(survey(bytes.subarray(0, at)), `cut at ${at}`).rejects.toThrow(/truncated/)
      const changed = Buffer.from(bytes)
      changed[at]! ^= 0x10
      await expect(survey(changed), `changed at ${at}`).rejects.toThrow(/damaged/)
    }
    await expect(survey(Buffer.concat([bytes, bytes]))).rejects.toMatchObject({code: 'E_BACKUP'})
  })

  test('as newer, if it is', async () => {
    const bytes = readFileSync(good)
    bytes.writeUInt16LE(2, 8)
    bytes.writeUInt32LE(crc32(bytes.subarray(0, 32)), 32)
    await expect(survey(bytes)).rejects.toThrow(/a newer kv wrote it, in format 2/)
  })

  test('by --load, which leaves the data dir free for another try', async () => {
    const dataDir = tempDir('restored').path
    const load = [copyOf(readFileSync(good).subarray(0, -1))]
    expect(await refusalOf({load, dataDir})).toMatchObject({code: 'E_BACKUP'})
    expect((await liveNode({load: [good], dataDir})).keysLoaded).toBeGreaterThan(0)
  })
})

describe('a hold of writes', () => {
  test('ends by itself, and the cut does not count then', async () => {
    const [backup, client] = [await connectTo(node.port), await connectTo(node.port)]
    await backup.call('KVBACKUP', 'HOLD', 50)
    expect(await client.call('DEL', 'none')).toBe(':0\r\n')
    expect(await backup.call('KVBACKUP', 'RELEASE')).toContain('"isCut":false')
  })

  test('lets reads pass, and ends with its connection', async () => {
    const [backup, writer, reader] = [
      await connectTo(node.port),
      await connectTo(node.port),
      await connectTo(node.port),
    ]
    await backup.call('KVBACKUP', 'HOLD', 5_000)
    const written = writer.call('SET', 'held', 1, 'PX', 1_000)
    expect(await reader.call('GET', 'held')).toBe('$-1\r\n')
    backup.close()
    expect(await written).toBe('+OK\r\n')
    await writer.call('DEL', 'held')
  })
})

test('the metrics have the time of the last backup that has succeeded', async () => {
  const {address, admin} = await liveNode({adminPort: 0})
  const report = (text: string): Promise<unknown> => send(address.port, [['CLUSTER', 'REPORT', 'backup', text]])
  const metric = async (): Promise<string | undefined> => {
    const text = await (await fetch(`http://127.0.0.1:${admin!.port}/metrics`)).text()
    return /^kv_backup_last_success_timestamp_seconds (.*)$/m.exec(text)?.[1]
  }
  expect(await metric()).toBeUndefined()
  await report('Backup /a failed: the disk is full')
  expect(await waitFor('a try is known', metric)).toBe('0')
  const beganS = Math.floor(Date.now() / 1_000)
  await report(`Backup /a${WAS_WRITTEN}1 key`)
  await waitFor('the success is known', async () => Number(await metric()) >= beganS)
})
