/** The disks of most voters are gone, and a person lets the others go on without them. */
import {goOnWithout} from '../../../../src/core/cluster/survivor.ts'
import {AWAY_MS} from './words.ts'
import type {Scenario} from '../../../../src/verify/sim/scenario.ts'
import type {Script, Stage} from '../../../../src/verify/sim/stage.ts'

const BACK_MS = 20_000

/** All lose their power, and all but the last `left` their disks; then those go on, and new nodes join them. */
function* mostDisksAreGone(stage: Stage, left: number): Script {
  const {sim} = stage
  const all = sim.running().map(({id}) => sim.ids.indexOf(id))
  const lost = all.slice(0, -left)
  const nodes = lost.map((i) => sim.ids[i]!)
  const survivors = all.slice(-left)
  const restores = lost.map((i) => stage.lose(i, 'wipe'))
  for (const restore of survivors.map((i) => stage.cutPower(i))) restore()
  yield stage.wait(AWAY_MS)
  const furthest = survivors.reduce((a, b) => (isFurther(stage, b, a) ? b : a))
  const entry = {type: 'given-up', nodes, older: [], mark: '0badcafe'} as const
  const problem = goOnWithout(stage.node(furthest).cluster, entry)
  if (problem !== null) sim.violated(problem)
  const {buckets} = sim.workload
  yield stage.must('all is served', () => buckets.every((bucket) => stage.isServedWithout(bucket, lost)), BACK_MS)
  for (const restore of restores) restore()
  yield stage.must('new nodes are in', () => lost.every((i) => stage.member(i)?.isDown === false), BACK_MS)
}

function isFurther(stage: Stage, a: number, b: number): boolean {
  const [one, other] = [a, b].map((i) => stage.node(i).cluster.raft)
  const [its, others] = [one!.tail.term, other!.tail.term]
  return its === others ? one!.lastIndex > other!.lastIndex : its > others
}

export const recover: readonly Scenario[] = [
  {
    name: 'one of three disks is left, and goes on with everything',
    options: {nodes: 3, replicas: 2, fsync: 'always', clocks: 'exact'},
    script: (stage) => mostDisksAreGone(stage, 1),
  },
  {
    name: 'two of five disks are left, and go on as one cluster',
    options: {nodes: 5, replicas: 4, fsync: 'always', clocks: 'exact'},
    script: (stage) => mostDisksAreGone(stage, 2),
  },
]
