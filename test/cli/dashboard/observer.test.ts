/**
 * The dashboard's frames while the cluster changes.
 *
 * @module-tag release
 */
import {expect, onTestFinished, test} from 'vitest'
import {Observer} from '../../../src/cli/dashboard/observer.ts'
import {connectTo, liveNode} from '../../node/live-node.ts'
import {waitFor} from '../../support/wait.ts'
import {kv} from '../kv-command.ts'
import {HOST, untilAtRest} from '../../support/cluster.ts'
import type {Frame} from '../../../src/cli/dashboard/frame.ts'

test('a database has its new master in the first frame after its move', async () => {
  const first = await liveNode({standalonePort: 0})
  const second = await liveNode({standalonePort: 0, join: [first.address]})
  const [one, other] = [first, second].map(({address}) => `${HOST}:${address.port}`) as [string, string]
  await untilAtRest(first)
  await (await connectTo(first.standalone!.port)).call('SET', 'a', '1')
  const frames = new Observer({node: one}).frames(new AbortController().signal)
  onTestFinished(async () => void (await frames.return(null)))
  const databases = async (): Promise<Frame['databases']> => ((await frames.next()).value as Frame).databases
  await waitFor('the databases are read', async () => (await databases()) !== null)
  for (const [master, replica] of [
    [one, other],
    [other, one],
  ] as const) {
    expect((await kv(['buckets', 'move', 'db0', '--to', master, '--node', one])).exit).toBe(0)
    expect(await databases()).toMatchObject([{db: 0, master, replicas: [replica]}])
  }
})
