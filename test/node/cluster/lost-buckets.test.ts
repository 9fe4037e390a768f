/**
 * What a cluster has lost (rule R8) stays so, whatever is stopped, saved and started, until somebody brings it back or
 * gives it up.
 *
 * @module-tag release
 */
import {existsSync} from 'node:fs'
import {describe, expect, test} from 'vitest'
import {parseBuckets} from '../../../src/base/bucket-ranges.ts'
import {SILENT_LOG} from '../../../src/node/log.ts'
import {verifySavefile} from '../../../src/savefile/savefile.ts'
import {freePort} from '../../support/ports.ts'
import {encodeCommand, type RawConnection} from '../../support/raw-connection.ts'
import {waitFor} from '../../support/wait.ts'
import {makeFolder} from '../folder.ts'
import {connectTo, fill, liveNode, nodeChild, refusalOf, type NodeChild} from '../live-node.ts'
import {HOST, untilAtRest} from '../../support/cluster.ts'
import type {NodeOptions} from '../../../src/node/options.ts'

const KEYS = 300

async function stateOf(client: RawConnection): Promise<string> {
  return client.call('CLUSTER', 'STATE')
}

async function lostAt(port: number): Promise<string> {
  return /"lost":"([^"]*)"/.exec(await stateOf(await connectTo(port)))![1]!
}

async function killed(node: NodeChild): Promise<void> {
  node.process.kill('SIGKILL')
  await node.exited
}

async function stopped(node: NodeChild): Promise<void> {
  node.process.kill('SIGTERM')
  expect(await node.exited).toBe(0)
}

/**
 * A cluster that has lost what one of its two nodes had, and ended then. Returns the flags of its last node, and what
 * was lost.
 */
async function endedWithLoss(): Promise<{readonly last: Partial<NodeOptions>; readonly lost: string}> {
  const folder = makeFolder()
  const last = {dataDir: `${folder}/last`, saveFile: `${folder}/kv.save`, replicas: 0, fsync: 'no'} as const
  const node = await nodeChild(last)
  const join = [{host: HOST, port: node.port}]
  const options = {dataDir: `${folder}/other`, join}
  const other = await nodeChild(options)
  await untilAtRest(node.port)
  await killed(other)
  const again = await nodeChild(options)
  const lost = await waitFor('its buckets are lost', () => lostAt(node.port), {timeoutMs: 30_000})
  // Those that are lost refuse their keys.
  await fill(await connectTo(node.port), KEYS)
  await stopped(again)
  await stopped(node)
  return {last, lost}
}

describe('a cluster that ended with lost buckets', () => {
  test('begins again without them, more than once', {timeout: 120_000}, async () => {
    const {last, lost} = await endedWithLoss()
    for (let life = 0; life < 2; life++) {
      const node = await nodeChild(last)
      expect(await lostAt(node.port)).toBe(lost)
      expect(node.keys).toBeGreaterThan(0)
      await stopped(node)
    }
  })

  test('says which of them --accept-loss gives up', {tags: ['ci'], timeout: 120_000}, async () => {
    const {last, lost} = await endedWithLoss()
    const warnings: object[] = []
    const node = await liveNode({...last, acceptsLoss: true}, {...SILENT_LOG, warn: (fields) => warnings.push(fields)})
    expect(warnings).toContainEqual({count: parseBuckets(lost)!.length, buckets: lost})
    expect(await lostAt(node.address.port)).toBe('')
  })

  test('gives none of them up because a file is loaded that does not have them', {timeout: 120_000}, async () => {
    const {last, lost} = await endedWithLoss()
    const node = await nodeChild(last)
    await nodeChild({join: [{host: HOST, port: node.port}], load: [`${last.saveFile}.used`], acceptsLoss: true})
    expect(await lostAt(node.port)).toBe(lost)
  })

  test('is not loaded as if it had all of them', {timeout: 120_000}, async () => {
    const {last, lost} = await endedWithLoss()
    const refused = {code: 'E_USAGE', message: expect.stringMatching(/no complete snapshot of \d+ buckets/) as string}
    expect(await refusalOf({load: [last.saveFile!]})).toMatchObject(refused)
    const node = await nodeChild({load: [last.saveFile!], acceptsLoss: true})
    expect(lost).not.toBe('')
    expect(await lostAt(node.port)).toBe('')
  })
})

test('old content that was loaded for nothing neither stays in memory nor comes back', {timeout: 120_000}, async () => {
  const saveFile = `${makeFolder()}/kv.save`
  const old = await nodeChild({saveFile})
  await fill(await connectTo(old.port), KEYS, 'old:')
  await stopped(old)

  const options = {port: await freePort(), dataDir: makeFolder(), replicas: 0, fsync: 'no'} as const
  const first = await nodeChild(options)
  const join = [{host: HOST, port: first.port}]
  const second = await nodeChild({join, load: [saveFile], acceptsLoss: true})
  const client = await connectTo(second.port)
  expect(await client.call('MEMORY', 'STATS')).toContain('keys.count\r\n:0\r\n')
  await untilAtRest(first.port)
  await killed(first)
  await nodeChild(options)
  const buckets = await waitFor('its buckets are lost', () => lostAt(options.port), {timeoutMs: 30_000})
  const node = (await client.call('CLUSTER', 'MYID')).split('\r\n')[1]!
  const entry = JSON.stringify({type: 'accept-loss', node, buckets})
  await waitFor('they are served', async () => {
    // Asked again as `kv` does: it is refused while the leader, just back, takes this node for dead.
    await client.call('CLUSTER', 'CHANGE', entry)
    return (await lostAt(options.port)) === ''
  })
  expect(await client.call('DBSIZE')).toBe(':0\r\n')
})

describe('a savefile is final only if the cluster ends with it', () => {
  test('not if others live on', {timeout: 60_000}, async () => {
    const saveFile = `${makeFolder()}/kv.save`
    const node = await nodeChild({saveFile})
    const other = await nodeChild({join: [{host: HOST, port: node.port}]})
    await untilAtRest(other.port)
    ;(await connectTo(node.port)).write(encodeCommand(['SHUTDOWN', 'NOW']))
    expect(await node.exited).toBe(0)
    expect(await verifySavefile(saveFile)).toMatchObject({kind: 'snapshot', isOfStop: true})
    const refused = {code: 'E_SAVEFILE', message: expect.stringContaining('its cluster kept running') as string}
    expect(await refusalOf({saveFile, join: [{host: HOST, port: other.port}]})).toMatchObject(refused)
    // It is a part of that cluster: it must not begin one of its own only because nobody else is up yet.
    await killed(other)
    expect(await refusalOf({saveFile, join: [{host: HOST, port: other.port}]})).toMatchObject({code: 'E_JOIN'})
    expect(existsSync(saveFile)).toBe(true)
  })

  test('not if one who is down may come back with what only he has', {timeout: 120_000}, async () => {
    const folder = makeFolder()
    const options = {dataDir: `${folder}/last`, saveFile: `${folder}/kv.save`, replicas: 0, fsync: 'no'} as const
    const last = await nodeChild(options)
    const join = [{host: HOST, port: last.port}]
    const away = await nodeChild({dataDir: `${folder}/away`, join})
    const voter = await nodeChild({join, isVoterOnly: true})
    const client = await connectTo(last.port)
    await untilAtRest(last.port)
    await waitFor('all three vote', async () => (await stateOf(client)).split('"isVoter":true').length === 4)
    // It is as good as dead for the others, and has all its data.
    away.process.kill('SIGSTOP')
    await waitFor('it is down', async () => (await stateOf(client)).includes('"isDown":true'))
    await fill(client, KEYS)
    const size = await client.call('DBSIZE')
    await stopped(voter)
    await stopped(last)
    expect(await verifySavefile(options.saveFile)).toMatchObject({kind: 'snapshot', isOfStop: true})

    const again = await nodeChild({...options, port: last.port})
    const reader = await connectTo(again.port)
    await waitFor('it serves what it saved', async () => (await reader.call('DBSIZE')) === size)
    expect(await lostAt(again.port)).toBe('')
    away.process.kill('SIGCONT')
    await waitFor('all are served', async () => /cluster_slots_ok:16384/.test(await reader.call('CLUSTER', 'INFO')), {
      timeoutMs: 30_000,
    })
    expect(await lostAt(again.port)).toBe('')
  })
})

test('a node that finds nobody to take its buckets saves all that it has', {timeout: 60_000}, async () => {
  const saveFile = `${makeFolder()}/kv.save`
  const voter = await nodeChild()
  const node = await nodeChild({saveFile, join: [{host: HOST, port: voter.port}]})
  await untilAtRest(node.port)
  // Each takes its own.
  for (const {port} of [voter, node]) await fill(await connectTo(port), KEYS)
  await killed(voter)
  node.process.kill('SIGTERM')
  await waitFor('it has saved', () => existsSync(saveFile), {timeoutMs: 30_000})
  expect(node.process.exitCode).toBeNull()
  const client = await connectTo(node.port)
  await waitFor('all of it', async () => (await client.call('INFO')).includes('rdb_changes_since_last_save:0'))
  // Half of that was the other's to serve.
  await stopped(node)
  const again = await nodeChild({load: [saveFile]})
  expect(await (await connectTo(again.port)).call('DBSIZE')).toBe(`:${KEYS}\r\n`)
})
