/**
 * A simulated cluster of three nodes with one replica, for tests of eviction. Node 1 replicates the bucket `cache` and
 * is master of `small`.
 */
import {expect} from 'vitest'
import {keyBucket} from '../../../../src/base/crc16.ts'
import {Simulation} from '../../../../src/verify/sim/simulation.ts'
import {Stage} from '../../../../src/verify/sim/stage.ts'
import {encode, type Argument} from '../../support.ts'
import type {MaxMemoryPolicy} from '../../../../src/core/cluster/reclaim/policy.ts'

const TAGS = Array.from({length: 24}, (_, i) => `{t${i}}`)

function bucketOfTag(tag: string): number {
  return keyBucket(Buffer.from(tag), 0, tag.length)
}

class TaggedSimulation extends Simulation {
  override get bucketsInPlay(): readonly number[] {
    return [...new Set([...TAGS.map(bucketOfTag), ...this.workload.buckets])].sort((a, b) => a - b)
  }
}

export class FullCluster {
  readonly sim = new TaggedSimulation({
    seed: 1,
    seconds: 0,
    nodes: 3,
    replicas: 1,
    keys: 1,
    kinds: ['register'],
    clocks: 'exact',
  })
  readonly stage = new Stage(this.sim)
  /** Hash tags. */
  readonly cache: string
  readonly small: string

  /** Each node may use `roomBytes` more than it does when it is empty. */
  constructor(policy: MaxMemoryPolicy, roomBytes: number) {
    const {sim, stage} = this
    sim.beginAll()
    sim.advance(15_000, () => sim.schedule.events % 100 === 0 && stage.unsettled() === null)
    this.cache = this.tagOn(0, 1)
    this.small = this.tagOn(1, 2)
    for (const {engine} of sim.running()) {
      // The tests fill memory with runs of one letter.
      engine.keyspace.compressor.isOn = false
      engine.eviction.policy = policy
      engine.eviction.maxBytes = engine.keyspace.memory.usedBytes + roomBytes
    }
  }

  /** A hash tag whose bucket has this master and this replica. */
  tagOn(master: number, replica: number): string {
    const {stage} = this
    const copies = [stage.slot(master), stage.slot(replica)].join()
    return TAGS.find((tag) => stage.map.copies(bucketOfTag(tag)).join() === copies)!
  }

  keyCount(node: number, tag: string): number {
    return this.stage.keyCount(node, bucketOfTag(tag))
  }

  excessBytes(node: number): number {
    return this.stage.node(node).engine.eviction.excessBytes
  }

  /** Sends a pipeline to a node. Returns the replies' bytes as text. */
  send(node: number, requests: readonly (readonly Argument[])[]): string {
    let replies: string | undefined
    this.stage.node(node).request(requests.map(encode), (bytes) => (replies = bytes?.toString('latin1') ?? 'closed'))
    if (replies === undefined) this.sim.advance(5000, () => replies !== undefined)
    expect(this.sim.violations).toEqual([])
    return replies ?? 'no reply'
  }

  /** Sends `count` requests in pipelines of 50, and expects that none is refused. Returns the replies. */
  many(node: number, count: number, request: (i: number) => readonly Argument[]): string {
    let replies = ''
    for (let from = 0; from < count; from += 50) {
      const requests = Array.from({length: Math.min(50, count - from)}, (_, i) => request(from + i))
      replies += this.send(node, requests)
    }
    expect(/^(-.*|closed|no reply)/m.exec(replies)?.[0]).toBeUndefined()
    return replies
  }
}
