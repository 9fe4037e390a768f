/** WAIT, and the replicas that INFO lists, on a node whose peers are made up: they never acknowledge anything. */
import {describe, expect, it} from 'vitest'
import {keyBucket} from '../../../../src/base/crc16.ts'
import {tagBucket} from '../../../../src/base/database-tag.ts'
import {WAITING} from '../../../../src/core/execution/context.ts'
import {WrittenBuckets} from '../../../../src/core/execution/session/written-buckets.ts'
import {ClusterStage, fields, idOf, memberInfo} from '../cluster/cluster-support.ts'

const bucketOf = (key: string): string => String(keyBucket(Buffer.from(key), 0, key.length))

/** Of three nodes, this one is master of everything, and has no replica yet. */
function three(): ClusterStage {
  const stage = new ClusterStage()
  stage.join(1, 2)
  for (const n of [1, 2]) stage.cluster.connected(idOf(n), memberInfo(n).incarnation, stage.now)
  return stage
}

function pass(stage: ClusterStage, ms: number): void {
  stage.run(ms)
  stage.cluster.flush(stage.now)
}

describe('WAIT', () => {
  it('waits for a missing replica of a written bucket, and for no other bucket', () => {
    const stage = three()
    const client = stage.stage.connect()
    client.call('SET', 'a', 1)
    expect(client.send('WAIT', 1, 0)).toBe(WAITING)
    stage.copy(1, bucketOf('b'))
    pass(stage, 100)
    expect(client.replies()).toEqual([])
    stage.copy(1, bucketOf('a'))
    pass(stage, 25)
    expect(client.replies()).toEqual([1])
  })

  it('answers 0 only at its timeout', () => {
    const stage = three()
    const client = stage.stage.connect()
    client.call('SET', 'a', 1)
    client.send('WAIT', 1, 200)
    pass(stage, 175)
    expect(client.replies()).toEqual([])
    pass(stage, 25)
    expect(client.replies()).toEqual([0])
  })

  it('does not count a replica that has not acknowledged the write', () => {
    const stage = three()
    stage.copy(1, bucketOf('a'))
    const client = stage.stage.connect()
    client.call('SET', 'a', 1)
    client.send('WAIT', 1, 50)
    pass(stage, 50)
    expect(client.replies()).toEqual([0])
  })

  it('counts the bucket of a script that writes nothing, and no replica that is disconnected', () => {
    const stage = three()
    stage.copy(1, bucketOf('lock'))
    const client = stage.stage.connect()
    client.call('EVAL', 'return 1', 1, 'lock')
    expect(client.call('WAIT', 1, 0)).toBe(1)
    stage.cluster.disconnected(idOf(1))
    expect(client.call('WAIT', 0, 0)).toBe(0)
  })

  it('without writes is about every bucket, and waits for no more replicas than the cluster keeps', () => {
    expect(new ClusterStage().call('WAIT', 1, 0)).toBe(0)
    const stage = three()
    stage.copy(1, '0-16382')
    expect(stage.call('WAIT', 0, 0)).toBe(0)
    stage.copy(2, '16383')
    expect(stage.call('WAIT', 2, 0)).toBe(1)
  })

  it('does not wait in a transaction', () => {
    const client = three().stage.connect()
    for (const line of ['MULTI', 'SET a 1', 'WAIT 1 0']) client.call(...line.split(' '))
    expect(client.call('EXEC')).toEqual(['OK', 0])
  })
})

it('written buckets are forgotten once confirmed, unless a later wait asks for more', () => {
  const written = new WrittenBuckets()
  const one = {replicas: 1, disks: 0}
  for (const bucket of [16_383, 0, 7, 8]) written.add(bucket)
  written.confirm(one)
  expect(written.list(one)).toEqual([0, 7, 8, 16_383])
  written.add(5)
  expect(written.list(one)).toEqual([5])
  expect(written.list({replicas: 2, disks: 0})).toBeNull()
  expect(written.list({replicas: 1, disks: 1})).toBeNull()
  written.add(-1)
  expect(written.list(one)).toBeNull()
})

describe('INFO replication', () => {
  it('lists no replica while a bucket of the master has none', () => {
    const stage = three()
    stage.copy(1, '1-16383')
    expect(fields(stage.call('INFO', 'replication'))['connected_slaves']).toBe('0')
    stage.copy(2, '0')
    expect(fields(stage.call('INFO', 'replication'))['connected_slaves']).toBe('2')
  })

  it('on the standalone port lists the replicas of the selected database', () => {
    const stage = three()
    stage.copy(2, String(tagBucket(0)))
    const client = stage.stage.connect()
    client.session.database = 0
    expect(fields(client.call('INFO', 'replication'))).toMatchObject({
      connected_slaves: '1',
      slave0: expect.stringMatching(/^ip=10.0.0.2,port=7000,state=online/) as string,
    })
    client.call('SELECT', 1)
    expect(fields(client.call('INFO', 'replication'))['connected_slaves']).toBe('0')
  })
})

it("a master shows the keys of another master's bucket only after READONLY", () => {
  const stage = three()
  const [client, bucket] = [stage.stage.connect(), bucketOf('k')]
  client.call('SET', 'k', 'v')
  stage.copy(1, bucket)
  stage.move(1, bucket)
  const shown = (): unknown[] => [
    client.call('CLUSTER', 'COUNTKEYSINSLOT', bucket),
    client.call('CLUSTER', 'GETKEYSINSLOT', bucket, 1),
  ]
  expect(shown()).toEqual([0, []])
  client.call('READONLY')
  expect(shown()).toEqual([1, ['k']])
})
