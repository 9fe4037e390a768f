/**
 * A frame of more nodes than a small machine can run as processes. One node is down, and replicas of its buckets are
 * being made.
 */
import {BUCKET_COUNT} from '../../../src/constants.ts'
import type {Frame, FrameNode, Sample} from '../../../src/cli/dashboard/frame.ts'

const RUN_BUCKETS = 64
const VOTERS = 5
const GB = 2 ** 30

export function addressAt(slot: number): string {
  return `10.0.${slot % 3}.${100 + slot}:7379`
}

export function largeFrame(count: number, downSlot: number): Frame {
  const time = Date.now()
  const ranges = Array.from({length: BUCKET_COUNT / RUN_BUCKETS}, (_, run) => {
    const [master, ...replicas] = [(run * 7) % count, (run * 7 + 1) % count].filter((slot) => slot !== downSlot)
    return [run * RUN_BUCKETS, (run + 1) * RUN_BUCKETS - 1, master!, replicas] as const
  })
  const nodes = Array.from({length: count}, (_, slot) => nodeAt(slot, slot === downSlot, ranges))
  const down = addressAt(downSlot)
  const problem = {text: `${down} is down. Start it again, or remove it.`, command: `kv node remove ${down}`}
  return {
    clusterId: 'c'.repeat(40),
    backup: {time: time - 3_600_000, hasFailed: true},
    verdict: {health: 'at risk', problems: [problem], notes: ['Give them a password: see `kv user set --help`.']},
    nodes,
    buckets: {ranges, hasMajority: true, wantedCopies: 2},
    moves: ranges
      .filter(([, , , replicas]) => replicas.length === 0)
      .map(([, , master], i) => ({kind: 'copy', from: addressAt(master), to: addressAt(i), count: RUN_BUCKETS})),
    databases: Array.from({length: 16}, (_, db) => ({
      db,
      master: addressAt(db),
      replicas: [addressAt(db + 1)],
      ...{keys: 1e6, bytes: GB, maxBytes: 2 * GB, requests: 12_345_678, evictions: 123_456},
    })),
    events: [{id: 1, time: time - 20_000, kind: 'node-down', text: `${down} went down: its connection closed`}],
    slowLog: [],
    indexes: ['1', '12'].map((db) => ({
      ...{name: 'products-of-the-whole-catalogue', db, documents: 12_345_678, failures: 1_234, isEstimate: true},
      ...{bytes: GB, built: 1, linked: 1},
    })),
    samples: Array.from({length: 300}, (_, i) => sampleAt(time - (299 - i) * 1_000, count)),
  }
}

function nodeAt(slot: number, isDown: boolean, ranges: Frame['buckets']['ranges']): FrameNode {
  const masters = RUN_BUCKETS * ranges.filter(([, , master]) => master === slot).length
  const replicas = RUN_BUCKETS * ranges.filter(([, , , slots]) => slots.includes(slot)).length
  const said = (value: number): number | null => (isDown ? null : value)
  return {
    ...{id: String(slot), address: addressAt(slot), slot, masters, copies: masters + replicas},
    role: slot === 0 ? 'leader' : slot < VOTERS ? 'voter' : 'learner',
    status: isDown ? 'down' : 'up',
    ...{requestsPerSecond: said(masters * 200), p99Us: said(128), keys: said(masters * 20_000), clients: said(1_200)},
    ...{memoryBytes: said(((masters + replicas) / 100) * GB), memoryMaxBytes: said(16 * GB), savedBytes: said(GB)},
    ...{cpuShare: said(0.62), diskBytes: said(14 * GB), replicationLagBytes: said(12_400)},
  }
}

function sampleAt(time: number, count: number): Sample {
  const requestsPerSecond = count * (100_000 + 20_000 * Math.sin(time / 30_000))
  return {time, requestsPerSecond, p50Us: 4, p99Us: 128, memoryBytes: count * 11 * GB}
}
