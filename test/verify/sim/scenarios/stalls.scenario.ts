/** A node that was stalled does not blame its peers for the time in which it could not hear them. */
import type {Scenario} from '../../../../src/verify/sim/scenario.ts'
import type {Script, Stage} from '../../../../src/verify/sim/stage.ts'

/** Longer than every timeout between nodes. */
const STALL_MS = 2_500
const AFTER_MS = 1_500

function owesAcknowledgement(stage: Stage): boolean {
  return stage.sim.running().some(({cluster}) => cluster.links.all.some((link) => link.unackedRecords > 0))
}

function highestTerm(stage: Stage): number {
  return Math.max(...stage.sim.running().map(({cluster}) => cluster.raft.term))
}

function* stall(stage: Stage, nodes: readonly number[]): Script {
  const {revision} = stage.map
  const term = highestTerm(stage)
  const restores = nodes.map((i) => stage.lose(i, 'pause'))
  yield stage.wait(STALL_MS)
  for (const restore of restores) restore()
  yield stage.wait(AFTER_MS)
  yield stage.must('the cluster map is unchanged', () => stage.map.revision === revision, 0)
  yield stage.must('there was no election', () => highestTerm(stage) === term, 0)
}

export const stalls: readonly Scenario[] = [
  {
    name: 'all nodes stall while records are unacknowledged, and no replica is removed',
    options: {nodes: 3},
    *script(stage) {
      yield stage.until('a replica owes an acknowledgement', () => owesAcknowledgement(stage))
      yield* stall(stage, [0, 1, 2])
    },
  },
  {
    name: 'the leader and one other voter of three stall, and the leader stays',
    options: {nodes: 3},
    script: (stage) => stall(stage, [stage.leader, (stage.leader + 1) % 3]),
  },
  {
    name: 'both nodes of a cluster stall, and the only voter does not declare the other down',
    options: {nodes: 2, replicas: 0},
    script: (stage) => stall(stage, [stage.leader, 1 - stage.leader]),
  },
]
