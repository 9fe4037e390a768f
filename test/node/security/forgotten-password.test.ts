/**
 * A node whose cluster has a password is not started without it.
 *
 * @module-tag release
 */
import {expect, test} from 'vitest'
import {waitFor} from '../../support/wait.ts'
import {makeFolder} from '../folder.ts'
import {connectTo, liveNode, nodeChild, refusalOf} from '../live-node.ts'
import {HOST, untilAtRest} from '../../support/cluster.ts'

const password = 'open sesame'
const refusal = {
  code: 'E_JOIN',
  message: 'not let in: clients of this cluster need a password, and this node has none',
  hint: expect.stringContaining('--password-file'),
}

test(
  'a member that comes back without its password is refused, and with it is let in',
  {tags: ['ci'], timeout: 90_000},
  async () => {
    const first = await liveNode({password})
    const asked = await connectTo(first)
    await asked.call('AUTH', password)
    const options = {dataDir: makeFolder(), join: [{host: HOST, port: first.address.port}]}
    const child = await nodeChild({...options, password})
    await untilAtRest(asked)
    child.process.kill('SIGKILL')
    await child.exited
    const {dataDir} = options
    expect(await refusalOf({dataDir})).toMatchObject(refusal)
    const again = await liveNode({dataDir, password: 'a new one'})
    expect(await (await connectTo(again)).call('GET', 'k')).toMatch(/^-NOAUTH/)
  },
)

test('the need for a password outlives an orderly stop of the whole cluster, whose content the next one begins with', async () => {
  const options = {dataDir: makeFolder(), saveFile: `${makeFolder()}/kv.save`}
  const node = await liveNode({...options, password})
  const client = await connectTo(node)
  await client.call('AUTH', password)
  await client.call('SET', 'k', 'v')
  await waitFor('it is agreed on', async () => (await client.call('CLUSTER', 'STATE')).includes('"wantsPassword":true'))
  await node.stop('in good order')
  expect(await refusalOf(options)).toMatchObject(refusal)
  expect((await liveNode({...options, password})).keysLoaded).toBe(1)
})

test(
  'a single node remembers its need for a password, and forgets it when it is told to',
  {timeout: 90_000},
  async () => {
    const dataDir = makeFolder()
    const setAndCrash = async (options: object, wanted: string): Promise<void> => {
      const child = await nodeChild({dataDir, ...options})
      const client = await connectTo(child.port)
      await client.call('AUTH', password)
      expect(await client.call('CONFIG', 'SET', 'requirepass', wanted)).toBe('+OK\r\n')
      await waitFor('it is agreed on', async () =>
        (await client.call('CLUSTER', 'STATE')).includes(`"wantsPassword":${wanted !== ''}`),
      )
      child.process.kill('SIGKILL')
      await child.exited
    }
    await setAndCrash({}, password)
    expect(await refusalOf({dataDir})).toMatchObject(refusal)
    await setAndCrash({password}, '')
    expect((await liveNode({dataDir})).address.port).toBeGreaterThan(0)
  },
)
