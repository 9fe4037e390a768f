/**
 * The smallest real proof: three node processes with data dirs, one of them killed under load. faults.test.ts has
 * longer runs.
 */
import {expect, onTestFinished, test} from 'vitest'
import {waitFor} from '../support/wait.ts'
import {Load} from './support/load.ts'
import {ProcessCluster} from './support/processes.ts'

const COPIES = 2
/** Answered operations before the kill, and again after the failover. */
const OPERATIONS = 300

test('three nodes lose one, and no acknowledged write', async () => {
  const nodes = await ProcessCluster.start(3)
  onTestFinished(() => nodes.stop())
  await nodes.settled(COPIES)
  const load = new Load({ports: () => nodes.ports, clients: 8, keys: 40, pauseMs: 5})
  await waitFor('the load runs', () => load.ok > OPERATIONS)

  const [victim] = nodes.nodes
  await victim!.kill()
  await waitFor('the other two serve every bucket', async () => {
    const {members, down, lost} = await nodes.linked((link) => link.state())
    return members.some(({port, isDown}) => port === victim!.port && isDown) && down === '' && lost === ''
  })
  const before = load.ok
  await waitFor('the load goes on', () => load.ok > before + OPERATIONS)
  expect(await load.end(), 'a violation').toEqual([])
})
