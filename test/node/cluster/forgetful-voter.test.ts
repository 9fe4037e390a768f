/**
 * A voter that has forgotten what it agreed to is another node; one that has nothing to remember stays who it is.
 *
 * @module-tag release
 */
import {readFileSync, renameSync, writeFileSync} from 'node:fs'
import {join} from 'node:path'
import {describe, expect, test} from 'vitest'
import {SILENT_LOG} from '../../../src/node/log.ts'
import {waitFor} from '../../support/wait.ts'
import {makeFolder} from '../folder.ts'
import {connectTo, liveNode, nodeChild} from '../live-node.ts'
import {HOST, untilAtRest} from '../../support/cluster.ts'

/** Starts and stops the node of this folder, as the last of its cluster; returns its id. */
async function idOf(dataDir: string): Promise<string> {
  // With a log of its own it would remember its cluster, too.
  const node = await liveNode({dataDir, fsync: 'no'})
  await node.stop('in good order')
  return node.nodeId
}

/** As versions write it that keep no word of membership. */
function asOlder(dataDir: string): void {
  const file = join(dataDir, 'node.json')
  writeFileSync(file, readFileSync(file, 'utf8').replace(/,"isMember":(true|false)/, ''))
}

test(
  'whose Raft folder was moved away it joins as a new node, and the old one is down',
  {tags: ['ci'], timeout: 90_000},
  async () => {
    const first = await nodeChild({dataDir: makeFolder()})
    const options = {dataDir: makeFolder(), join: [{host: HOST, port: first.port}]}
    const child = await nodeChild(options)
    const asked = await connectTo(first.port)
    const old = (await (await connectTo(child.port)).call('CLUSTER', 'MYID')).split('\r\n')[1]!
    await untilAtRest(asked)
    child.process.kill('SIGKILL')
    await child.exited
    renameSync(join(options.dataDir, 'raft'), join(options.dataDir, 'raft.damaged'))
    const said: string[] = []
    const log = {...SILENT_LOG, warn: (_: object, message: string) => void said.push(message)}
    const {nodeId} = await liveNode(options, log)
    expect(nodeId).not.toBe(old)
    expect(said.join()).toContain(`kv node remove ${old}`)
    await waitFor('the new one serves, and the old one is down', async () => {
      const {members} = JSON.parse((await asked.call('CLUSTER', 'STATE')).split('\r\n')[1]!) as {
        members: {id: string; isDown: boolean}[]
      }
      const isDown = (id: string): boolean | undefined => members.find((member) => member.id === id)?.isDown
      return isDown(nodeId) === false && isDown(old) === true
    })
  },
)

describe('a node keeps its id', () => {
  test('when it was the last of its cluster, time and again', async () => {
    const dataDir = makeFolder()
    const id = await idOf(dataDir)
    expect([await idOf(dataDir), await idOf(dataDir)]).toEqual([id, id])
  })

  test('in a folder of an older version, unless what it agreed to was moved away', async () => {
    const dataDir = makeFolder()
    const id = await idOf(dataDir)
    asOlder(dataDir)
    expect(await idOf(dataDir)).toBe(id)
    asOlder(dataDir)
    renameSync(makeFolder(), join(dataDir, 'raft.damaged'))
    const next = await idOf(dataDir)
    expect(next).not.toBe(id)
    expect(await idOf(dataDir)).toBe(next)
  })
})
