/** EXEC on a node that refuses writes to some buckets, but not to the transaction's own. */
import {describe, expect, it} from 'vitest'
import {tagBucket} from '../../../../src/base/database-tag.ts'
import {FEATURE_LEVEL} from '../../../../src/base/feature-level.ts'
import {ClusterStage} from '../cluster/cluster-support.ts'
import type {Client} from '../../server-support.ts'

describe('the limits of other buckets do not decide the reply to a transaction', () => {
  /** Only the bucket of database 0 has a replica. The client has queued a write to that database. */
  function inTransaction(): {stage: ClusterStage; client: Client; other: Client} {
    const stage = new ClusterStage()
    stage.join(1)
    stage.cluster.map.level = FEATURE_LEVEL
    stage.copy(1, String(tagBucket(0)))
    stage.call('CONFIG', 'SET', 'min-replicas-to-write', '1')
    const [client, other] = [stage.stage.connect(), stage.stage.connect()]
    client.session.database = other.session.database = 0
    expect(client.call('WATCH', 'k')).toBe('OK')
    client.call('MULTI')
    expect(client.call('SET', 'k', 'mine')).toBe('QUEUED')
    return {stage, client, other}
  }

  it('if it can run', () => {
    expect(inTransaction().client.call('EXEC')).toEqual(['OK'])
  })

  it('if its watched key has changed', () => {
    const {client, other} = inTransaction()
    expect(other.call('SET', 'k', 'theirs')).toBe('OK')
    expect(client.call('EXEC')).toBe(null)
    expect(client.call('GET', 'k')).toBe('theirs')
  })

  it('if its watched key has moved away from a node whose memory is full', () => {
    const {stage, client} = inTransaction()
    expect(stage.call('CONFIG', 'SET', 'min-replicas-to-write', '0')).toBe('OK')
    expect(stage.call('SET', 'filler', 'x'.repeat(100_000))).toBe('OK')
    stage.move(1, String(tagBucket(0)))
    expect(stage.call('CONFIG', 'SET', 'maxmemory', '1000')).toBe('OK')
    expect(stage.call('SET', 'filler', 'x')).toMatch(/^-OOM/)
    expect(client.call('EXEC')).toBe(null)
  })

  it('if a command could not be queued', () => {
    const {client} = inTransaction()
    client.call('SET', 'k')
    expect(client.call('EXEC')).toBe('-EXECABORT Transaction discarded because of previous errors.')
  })

  it('if its keys are in several buckets, on the cluster port', () => {
    const stage = new ClusterStage()
    stage.join(1)
    for (const key of ['a', 'b']) stage.copy(1, String(Number(stage.call('CLUSTER', 'KEYSLOT', key))))
    stage.call('CONFIG', 'SET', 'min-replicas-to-write', '1')
    const client = stage.stage.connect()
    client.call('MULTI')
    expect([client.call('SET', 'a', '1'), client.call('SET', 'b', '2')]).toEqual(['QUEUED', 'QUEUED'])
    expect(client.call('EXEC')).toMatch(/^-CROSSSLOT/)
  })
})
