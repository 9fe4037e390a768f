/**
 * A disk that takes no writes for a while costs a node its vote for that while, not for good, and everybody is told.
 *
 * @module-tag ci
 */
import {test} from 'vitest'
import {waitFor} from '../../support/wait.ts'
import {makeFolder} from '../folder.ts'
import {limitFiles} from '../limit-files.ts'
import {connectTo, HOST, isAtRest, nodeChild} from '../live-node.ts'

test('a node whose disk was full for a moment votes again by itself', {timeout: 120_000}, async () => {
  const first = await nodeChild({dataDir: makeFolder()})
  const join = [{host: HOST, port: first.port}]
  const second = await nodeChild({dataDir: makeFolder(), join})
  const third = await nodeChild({dataDir: makeFolder(), join})
  const [asked, full] = [await connectTo(first.port), await connectTo(third.port)]
  await waitFor('all three vote', async () => {
    const state = await asked.call('CLUSTER', 'STATE')
    return isAtRest(state) && state.split('"isVoter":true').length === 4
  })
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
