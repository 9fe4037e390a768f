/**
 * Three processes with the same `--bootstrap-expect 3` line: whatever the order, the crashes and the wiped disks, there
 * is one cluster.
 *
 * @module-tag release
 */
import {expect, test} from 'vitest'
import {Prng} from '../../src/base/prng.ts'
import {kv} from '../cli/kv-command.ts'
import {sleep, waitFor} from '../support/wait.ts'
import {ALL, Trio} from './support/trio.ts'
import {callOnce} from '../support/raw-connection.ts'

const TIMEOUT_MS = 180_000

const FAULTS = ['none', 'wiped', 'wiped, others slow', 'wiped, others down'] as const

test.each(FAULTS)('nodes that start together form one cluster. Fault: %s', {timeout: TIMEOUT_MS}, async (fault) => {
  const random = new Prng(1 + FAULTS.indexOf(fault))
  const trio = await Trio.make()
  await Promise.all(ALL.map((i) => sleep(random.below(300)).then(() => trio.start(i))))
  await trio.untilAllAdmitted()
  const victim = random.below(3)
  const others = ALL.filter((i) => i !== victim)
  if (fault !== 'none') {
    // Until then the first node is the only voter, and the cluster needs its disk.
    await waitFor(
      'all vote',
      async () => (await callOnce(trio.ports[others[0]!]!, 'CLUSTER', 'STATE')).split('"isVoter":true').length === 4,
    )
    await sleep(200)
    if (fault !== 'wiped')
      for (const i of others) await trio.signal(i, fault === 'wiped, others down' ? 'SIGKILL' : 'SIGSTOP')
    await trio.wipe(victim)
    trio.start(victim)
    if (fault !== 'wiped') await trio.untilWaiting(victim, 'found 1 of 3 nodes')
    for (const i of others) {
      if (fault === 'wiped, others down') trio.start(i)
      else await trio.signal(i, 'SIGCONT')
    }
    await trio.untilAllAdmitted()
  }
  expect(trio.clusterIds.size).toBe(1)
})

test('two wiped nodes do not outvote the third', {timeout: TIMEOUT_MS}, async () => {
  const trio = await Trio.make()
  for (const i of ALL) trio.start(i)
  await trio.untilAllAdmitted()
  await trio.kv('cluster', 'check', '--wait')
  await trio.signal(0, 'SIGKILL')
  for (const i of [1, 2]) await trio.wipe(i)
  for (const i of [1, 2]) trio.start(i)
  await trio.untilWaiting(1, 'found 2 of 3 nodes')
  expect((await kv(['cluster', 'check', '-n', `127.0.0.1:${trio.ports[1]}`])).stderr).toContain('is waiting to create')
  trio.start(0)
  for (const i of [1, 2]) await trio.untilWaiting(i, 'belongs to a cluster that has no majority')
})

test.each([
  ['keeps its data with two cores on each machine', ['--cores', '2'], 1, '"v"'],
  ['starts empty with --fsync no', ['--fsync', 'no'], 2, '(nil)'],
])('a cluster that is stopped as a whole %s', {timeout: TIMEOUT_MS}, async (_, flags, clusters, value) => {
  const trio = await Trio.make(...flags)
  for (const i of ALL) trio.start(i)
  await trio.untilAllAdmitted()
  await trio.kv('cluster', 'check', '--wait')
  await trio.kv('exec', 'SET', 'k', 'v')
  await Promise.all(ALL.map((i) => trio.signal(i, 'SIGTERM')))
  for (const i of ALL) trio.start(i)
  await trio.untilAllAdmitted()
  await trio.kv('cluster', 'check', '--wait')
  expect((await trio.kv('exec', '--no-raw', 'GET', 'k')).trim()).toBe(value)
  expect(trio.clusterIds.size).toBe(clusters)
})
