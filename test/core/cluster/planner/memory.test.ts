/**
 * The planner with memory limits. Nodes report exactly what the map gives them, and every order is carried out at once.
 */
import {expect, test, vi} from 'vitest'
import {BUCKET_COUNT} from '../../../../src/constants.ts'
import {ClusterMap} from '../../../../src/core/cluster/map/cluster-map.ts'
import {ClusterMemory} from '../../../../src/core/cluster/memory/cluster-memory.ts'
import {forecastLosses, moveProblem} from '../../../../src/core/cluster/memory/forecasts.ts'
import {decodeReport, encodeReport} from '../../../../src/core/cluster/memory/report-codec.ts'
import {noneHeld, MemoryBudget, NOT_HELD, type NodeMemory} from '../../../../src/core/cluster/planner/memory-budget.ts'
import {describeBalance, plan, shortageOf} from '../../../../src/core/cluster/planner/planner.ts'
import {CLUSTER_ID, completeAll, incarnation, makeMember, mustApply, nodeId} from '../make.ts'

const BUCKETS = Array.from({length: 300}, (_, bucket) => bucket)
const BYTES = 1_000

class Nodes {
  readonly map = new ClusterMap()
  readonly sizes = new Map(BUCKETS.map((bucket) => [bucket, BYTES]))
  /** What differs from a node without a limit, by slot. */
  readonly says: Partial<NodeMemory>[] = []
  readonly memory = {reports: {budget: (): MemoryBudget => this.budget()}}

  constructor(count: number, replicas: number) {
    mustApply(this.map, {type: 'genesis', clusterId: CLUSTER_ID, replicas, member: makeMember(0), buckets: '0-299'})
    for (let n = 1; n < count; n++) this.join(n)
  }

  join(n: number): void {
    mustApply(this.map, {type: 'joined', member: makeMember(n)})
    this.settle()
  }

  /** Gives all nodes the limit at which node 0 is so full. */
  fill(share: number, more: Partial<NodeMemory> = {}): this {
    const limitBytes = this.#report(0).usedBytes / share
    for (const slot of this.map.members.keys()) this.says[slot] = {limitBytes, ...more}
    return this
  }

  end(n: number, how: 'leaving' | 'down'): void {
    const who = {node: nodeId(n), incarnation: incarnation(1)}
    mustApply(this.map, how === 'down' ? {type: how, ...who} : {type: how, ...who, isLeaving: true})
  }

  budget(): MemoryBudget {
    const nodes = this.map.members.map((one, slot) => (one ? this.#report(slot) : undefined))
    return new MemoryBudget(this.map, nodes)
  }

  settle(): void {
    for (let round = 0; round < 40; round++) {
      const entries = plan(this.map, {moving: BUCKET_COUNT, memory: this.budget()})
      if (entries.length === 0) return
      for (const entry of entries) this.map.apply(entry)
      completeAll(this.map)
    }
    throw new Error('the planner does not come to rest')
  }

  get copies(): number[] {
    return describeBalance(this.map).map(({copies}) => copies)
  }

  get shortage(): ReturnType<typeof shortageOf> {
    return shortageOf(this.map, {moving: BUCKET_COUNT, memory: this.budget()})
  }

  #report(slot: number): NodeMemory {
    const {map} = this
    const held = noneHeld()
    const sizes = [...this.sizes].filter(([bucket]) => map.isInSync(bucket, slot))
    for (const [bucket, bytes] of sizes) held[bucket] = bytes
    const usedBytes = sizes.reduce((sum, [, bytes]) => sum + bytes, 0)
    const flags = {isSteady: true, isCache: false, hasLog: true, isOverdue: false}
    const own = this.says[slot]
    return {revision: map.revision, limitBytes: 0, usedBytes, ...flags, held, refused: new Set(), ...own}
  }
}

test('a node leaves although its replicas do not fit, and the others stop at 90 %', () => {
  const nodes = new Nodes(3, 1).fill(0.8)
  expect(forecastLosses(nodes).map(({copiesMin}) => copiesMin)).toEqual([1, 1, 1])
  nodes.end(2, 'leaving')
  nodes.settle()
  expect(nodes.copies).toEqual([225, 225])
  expect(nodes.shortage).toMatchObject({bytes: 150 * BYTES, stranded: []})
  expect(nodes.map.isBalancing).toBe(false)
})

test('a leaving node runs the planner only when no bucket moves, and says what the planner says', () => {
  const nodes = new Nodes(3, 0).fill(0.8)
  const {map} = nodes
  const memory = new ClusterMemory({map, replica: {}, self: makeMember(2)} as never, {effects: {}} as never)
  const budget = vi.spyOn(memory.reports, 'budget').mockImplementation(() => nodes.budget())
  nodes.end(2, 'leaving')
  for (const entry of plan(map, {moving: BUCKET_COUNT, memory: nodes.budget()})) map.apply(entry)
  expect([memory.shortage, nodes.shortage]).toEqual([null, null])
  expect(budget).not.toHaveBeenCalled()
  completeAll(map)
  nodes.settle()
  expect(memory.shortage).toEqual({...nodes.shortage, stranded: [2]})
})

test('replicas fill nodes up to 95 % if all of them then fit', () => {
  const nodes = new Nodes(3, 1).fill(0.63)
  expect(forecastLosses(nodes)).toEqual([])
  nodes.end(2, 'down')
  nodes.settle()
  expect(nodes.copies).toEqual([300, 300, 0])
})

test('last copies that fit nowhere stay on the leaving node', () => {
  const nodes = new Nodes(3, 0).fill(0.8)
  expect(forecastLosses(nodes)).toMatchObject([0, 1, 2].map((n) => ({nodes: [nodeId(n)], copiesMin: 0})))
  nodes.end(2, 'leaving')
  nodes.settle()
  expect(nodes.copies).toEqual([118, 118, 64])
  expect(nodes.shortage?.stranded).toEqual([2])
})

test('last copies get the room before replicas do', () => {
  const nodes = new Nodes(4, 1).fill(0.7)
  nodes.end(2, 'leaving')
  nodes.end(3, 'leaving')
  nodes.settle()
  expect(nodes.copies).toHaveLength(2)
  expect(BUCKETS.filter((bucket) => nodes.map.copyCount(bucket) === 0)).toEqual([])
})

test.each([
  [{isCache: true}, 200],
  [{isOverdue: true}, 200],
  [{isCache: true, isOverdue: true}, 300],
])('full nodes that say %o end with %i copies each', (flags, copies) => {
  const nodes = new Nodes(3, 1).fill(1, flags)
  nodes.end(2, 'down')
  nodes.settle()
  expect(nodes.copies).toEqual([copies, copies, 0])
})

test('nothing is concluded from reports that are older than the map', () => {
  const nodes = new Nodes(3, 1).fill(1, {revision: 1})
  nodes.end(2, 'leaving')
  nodes.settle()
  expect(nodes.copies).toEqual([200, 200, 200])
  expect([nodes.shortage, nodes.map.isBalancing]).toEqual([null, true])
})

test('a full node gets the buckets back of which it still has older copies', () => {
  const nodes = new Nodes(3, 1).fill(1)
  const held = noneHeld().map((none, bucket) => (nodes.map.isInSync(bucket, 2) ? BYTES : none))
  nodes.says[2] = {limitBytes: 200 * BYTES, usedBytes: 200 * BYTES, held}
  nodes.end(2, 'down')
  mustApply(nodes.map, {type: 'up', node: nodeId(2), incarnation: incarnation(1)})
  nodes.settle()
  expect(nodes.copies).toEqual([200, 200, 200])
})

test('a node that joins gets what fits its limit, and no bucket that it has refused', () => {
  const nodes = new Nodes(3, 1).fill(0.5)
  nodes.says[3] = {limitBytes: 50 * BYTES, refused: new Set(BUCKETS.slice(0, 200))}
  nodes.join(3)
  expect(nodes.copies[3]).toBe(45)
  expect(BUCKETS.slice(0, 200).filter((bucket) => nodes.map.isInSync(bucket, 3))).toEqual([])
  expect([nodes.shortage, nodes.map.isBalancing]).toEqual([null, false])
})

test('a move is refused by the size of all its buckets together', () => {
  const nodes = new Nodes(3, 1).fill(0.8)
  const foreign = BUCKETS.filter((bucket) => !nodes.map.isInSync(bucket, 0))
  expect(moveProblem(nodes, 0, foreign.slice(0, 25), 0.9)).toBeNull()
  expect(moveProblem(nodes, 0, foreign.slice(0, 26), 0.9)).toContain('10.0.0.0:7000 has no room')
})

test('a report survives the wire, and a cut one is ignored', () => {
  const head = {serial: 7, revision: 9, limitBytes: 2 ** 35, usedBytes: 5, isSteady: true, isCache: false}
  const rest = {hasLog: false, isOverdue: true, refused: new Set([16_383])}
  const body = encodeReport({...head, ...rest, held: noneHeld().with(0, 0).with(5, 3e10)})
  const report = decodeReport(body)!
  expect(report).toMatchObject({...head, ...rest})
  expect([report.held[0], report.held[1]]).toEqual([0, NOT_HELD])
  expect(report.held[5]! / 3e10).toBeCloseTo(1, 3)
  for (let length = 0; length < body.length; length++) expect(decodeReport(body.subarray(0, length))).toBeNull()
})
