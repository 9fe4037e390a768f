/**
 * A node that was away gets over the network what has changed, not all that it holds.
 *
 * @module-tag release
 */
import {expect, test} from 'vitest'
import {makeFolder} from '../folder.ts'
import {connectTo, countKeys, fill, nodeChild, pipeline} from '../live-node.ts'
import {HOST, untilAtRest, isWholeWith} from '../../support/cluster.ts'
import type {RawConnection} from '../../support/raw-connection.ts'

const KEYS = 20_000
const VALUE_BYTES = 1_000

async function received(client: RawConnection): Promise<number> {
  return Number(/kv_peer_received_bytes:(\d+)/.exec(await client.call('INFO', 'replication'))![1])
}

test('a node of three comes back from its disk for a small part of its data', {timeout: 200_000}, async () => {
  const first = await nodeChild({dataDir: makeFolder()})
  const client = await connectTo(first.port)
  await fill(client, KEYS, 'key:', VALUE_BYTES)
  const join = [{host: HOST, port: first.port}]
  const second = await nodeChild({dataDir: makeFolder(), join})
  const dataDir = makeFolder()
  const third = await nodeChild({dataDir, join})
  await untilAtRest(client, isWholeWith(3))
  const whole = await received(await connectTo(third.port))
  third.process.kill('SIGKILL')
  await third.exited
  await untilAtRest(client, isWholeWith(2))
  const others = [client, await connectTo(second.port)]
  const changes = Array.from({length: KEYS / 100}, (_, i) => ['SET', `key:${i * 100}`, 'changed'])
  const answers = await Promise.all(others.map((other) => pipeline(other, changes)))
  expect(changes.filter((_, i) => answers.every((replies) => replies[i] !== '+OK\r\n'))).toEqual([])
  const back = await connectTo((await nodeChild({dataDir, join})).port)
  await untilAtRest(client, isWholeWith(3))
  const again = await received(back)
  expect(whole).toBeGreaterThan((KEYS * VALUE_BYTES) / 2)
  expect(again / whole).toBeLessThan(0.1)
  // What it was given is what the others have: all keys are there, once.
  expect(await countKeys([...others, back])).toBe(KEYS)
  const values = await Promise.all(
    [...others, back].map((node) =>
      pipeline(
        node,
        changes.map(([, key]) => ['GET', key!]),
      ),
    ),
  )
  expect(changes.filter((_, i) => values.every((replies) => replies[i] !== '$7\r\nchanged\r\n'))).toEqual([])
})
