/**
 * Files of Redis are known for what they are, and the way that the message names works.
 *
 * @module-tag ci
 */
import {readdirSync} from 'node:fs'
import {join} from 'node:path'
import {expect, onTestFinished, test} from 'vitest'
import {refuseRedisFile} from '../../../src/cli/log/redis-file.ts'
import {connectTo, liveNode} from '../../node/live-node.ts'
import {startRedis} from '../../support/redis.ts'
import {rawConnection} from '../../support/raw-connection.ts'
import {waitFor} from '../../support/wait.ts'
import {kv, shell} from '../kv-command.ts'
import type {KvError} from '../../../src/errors.ts'

function refusal(path: string): string {
  try {
    refuseRedisFile(path)
    return 'taken'
  } catch (error) {
    return `${(error as KvError).message} ${(error as KvError).hint}`
  }
}

test('an RDB file and an append-only file are refused, and their content comes over as the message says', async () => {
  const redis = await startRedis()
  onTestFinished(() => redis.stop())
  const from = await rawConnection(redis.port)
  onTestFinished(() => from.close())
  const dir = (await from.call('CONFIG', 'GET', 'dir')).split('\r\n').at(-2)!
  await from.call('SET', 'a', 'two words', 'EX', '1000')
  await from.call('HSET', 'h', 'f', 'v')
  await from.call('SAVE')
  const rdb = join(dir, 'dump.rdb')
  expect(refusal(rdb)).toContain(`${rdb} is an RDB file of Redis, not of kv.`)
  expect(refusal(rdb)).toContain('config set appendonly yes')
  expect(await kv(['node', 'start', '--port', '0', '--load', rdb])).toMatchObject({exit: 1, stdout: ''})

  await from.call('CONFIG', 'SET', 'aof-use-rdb-preamble', 'no')
  await from.call('CONFIG', 'SET', 'appendonly', 'yes')
  const log = join(dir, 'appendonlydir')
  await waitFor('it is written', () => readdirSync(log).some((name) => name.endsWith('.base.aof')))
  const base = join(
    log,
    readdirSync(log).find((name) => name.endsWith('.base.aof'))!,
  )
  for (const path of [log, base]) expect(refusal(path)).toContain('is an append-only file of Redis, not of kv.')

  const node = await liveNode()
  const {port} = node.address
  const sent = await shell(`cat ${log}/*.aof | redis-cli -p ${port} --pipe; cp ${base} ${dir}/alone.aof`)
  expect(sent.stdout).toContain('errors: 0')
  const to = await connectTo(node)
  expect([await to.call('GET', 'a'), await to.call('HGET', 'h', 'f')]).toEqual(['$9\r\ntwo words\r\n', '$1\r\nv\r\n'])
  expect(refusal(join(dir, 'alone.aof'))).toContain(`--pipe < ${dir}/alone.aof`)
  expect(refusal('package.json')).toBe('taken')
})
