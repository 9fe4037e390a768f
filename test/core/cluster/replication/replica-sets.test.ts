/** Sets of peers come and go; whoever is a bucket's peer gets its records, each once. */
import {expect, test} from 'vitest'
import {Engine} from '../../../../src/core/engine.ts'
import {SideQueues} from '../../../../src/core/cluster/peer/side-queues.ts'
import {ReplicaSets} from '../../../../src/core/cluster/replication/replica-sets.ts'
import {RecordCursor, walkFrames} from '../../../../src/record/codec.ts'
import {setOf} from '../../../record/make.ts'
import type {Host} from '../../../../src/core/execution/host.ts'
import type {Link} from '../../../../src/core/cluster/peer/link.ts'

const KEY = Buffer.from('key')
const SLOTS = 60

test('a bucket that goes through many peers: those before it are forgotten, their records are not', () => {
  const {effects} = new Engine({nodeId: '', seed: 1, now: 0}, {requestWork: () => undefined} as unknown as Host)
  const got: string[] = []
  const cursor = new RecordCursor()
  const linkOf = (slot: number): Link =>
    ({
      sideQueues: new SideQueues(),
      append: (_: number, frames: Buffer) => {
        walkFrames(Buffer.from(frames), cursor, ({bucket, seq}) => got.push(`${slot}: ${bucket}.${seq}`))
      },
    }) as unknown as Link
  const sets = new ReplicaSets(effects, linkOf)
  const write = (bucket: number): number => effects.apply(setOf([bucket, 0, 0, 0], KEY, KEY))
  sets.assign(9, [SLOTS + 1], [])
  const expected: string[] = []
  for (let slot = 1; slot <= SLOTS; slot++) {
    sets.assign(7, [slot], [])
    write(7)
    // Let go with a record that was not sent yet.
    if (slot % 5 === 0) sets.release(7)
    expected.push(`${slot}: 7.${slot}`)
    if (slot % 7 === 0) sets.flush()
  }
  write(9)
  sets.flush()
  expect(got.sort()).toEqual([...expected, `${SLOTS + 1}: 9.1`].sort())
})
