/**
 * Real nodes, one of whose disks accepts no writes for a while.
 *
 * @module-tag ci
 */
import {renameSync, writeFileSync} from 'node:fs'
import {expect, test} from 'vitest'
import {waitFor} from '../../support/wait.ts'
import {makeFolder} from '../folder.ts'
import {limitFiles} from '../limit-files.ts'
import {connectTo, countKeys, nodeChild} from '../live-node.ts'
import {HOST, untilAtRest, hasVoters} from '../../support/cluster.ts'

test('a node whose disk was full for a moment votes again by itself', {timeout: 120_000}, async () => {
  const first = await nodeChild({dataDir: makeFolder()})
  const join = [{host: HOST, port: first.port}]
  const second = await nodeChild({dataDir: makeFolder(), join})
  const third = await nodeChild({dataDir: makeFolder(), join})
  const [asked, full] = [await connectTo(first.port), await connectTo(third.port)]
  await untilAtRest(asked, hasVoters(3))
  limitFiles(third.process.pid!, 1)
  const isFull = async (): Promise<boolean> => /"diskProblem":"[^"]*EFBIG/.test(await full.call('CLUSTER', 'STATE'))
  // Something to agree on: a bucket goes round, whoever has it.
  const round = [first, second, third, first]
  await waitFor('it says so', async () => {
    for (const [i, {port}] of round.slice(0, 3).entries())
      await (await connectTo(port)).call('REQUESTMOVE', '5', HOST, String(round[i + 1]!.port))
    return isFull()
  })
  limitFiles(third.process.pid!, null)
  await waitFor('it can write again', async () => !(await isFull()))
  second.process.kill('SIGKILL')
  await second.exited
  await waitFor('two of three agree', async () => /cluster_slots_ok:16384/.test(await asked.call('CLUSTER', 'INFO')))
})

test('the others stop in place after the node with a bad disk has left', {timeout: 120_000}, async () => {
  const dataDirs = Array.from({length: 5}, () => makeFolder())
  const nodes = [await nodeChild({dataDir: dataDirs[0]!})]
  const join = [{host: HOST, port: nodes[0]!.port}]
  for (const dataDir of dataDirs.slice(1)) nodes.push(await nodeChild({dataDir, join}))
  const connections = await Promise.all(nodes.map(({port}) => connectTo(port)))
  await countKeys(connections)
  const [full, asked] = [nodes.at(-1)!, connections.at(-1)!]
  const state = async (): Promise<string> => asked.call('CLUSTER', 'STATE')
  // The size limit breaks the journal and spares the Raft log. A file in place of its folder keeps it broken.
  const journal = `${dataDirs.at(-1)!}/log`
  renameSync(journal, `${journal}-moved`)
  writeFileSync(journal, '')
  limitFiles(full.process.pid!, 4_000_000)
  for (let i = 0; (await state()).includes('"ownDiskProblem":""'); i++)
    await asked.call('SET', `key${i}`, 'x'.repeat(500_000))
  await waitFor('it has given its buckets away', async () => (await state()).includes('"masters":0,"copies":0,'))
  const keys = await countKeys(connections)
  expect(keys).toBeGreaterThan(0)

  for (const node of nodes) node.process.kill('SIGTERM')
  await Promise.all(nodes.map(({exited}) => exited))
  const inPlace = {exitCode: 0, reason: 'SIGTERM'}
  const left = {exitCode: 0, reason: 'SIGTERM; all buckets are with other nodes'}
  expect(nodes.map((node) => node.exit())).toEqual([inPlace, inPlace, inPlace, inPlace, left])

  const starts = nodes.slice(0, -1).map(({port}, i) => nodeChild({dataDir: dataDirs[i]!, port, ...(i > 0 && {join})}))
  const again = await Promise.all((await Promise.all(starts)).map(({port}) => connectTo(port)))
  await waitFor('all buckets are served', async () =>
    /cluster_slots_ok:16384/.test(await again[0]!.call('CLUSTER', 'INFO')),
  )
  expect(await countKeys(again)).toBe(keys)
})
