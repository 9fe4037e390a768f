/** The cluster's history has a crash that was over before the node's lease ran out. */
import type {Scenario} from '../../../../src/verify/sim/scenario.ts'
import type {Script, Stage} from '../../../../src/verify/sim/stage.ts'

const BACK_MS = 10_000

function* restartsAtOnce(stage: Stage, victim: number): Script {
  const {sim} = stage
  const {id} = stage.node(victim)
  const {lastId} = stage.map.history
  stage.cutPower(victim)()
  const hasIt = ({cluster}: ReturnType<Stage['node']>): boolean => {
    const own = cluster.map.history
      .after(lastId)
      .filter(({nodeId, kind}) => nodeId === id && kind !== 'election' && kind !== 'move')
    return (
      own.map(({kind, cause}) => `${kind} ${cause}`).join() ===
      'node-down restarted,failover restarted,node-returned restarted'
    )
  }
  yield stage.must('every node has the crash, once', () => sim.running().every(hasIt), BACK_MS)
}

export const history: readonly Scenario[] = [
  {
    name: 'history: a master is back before its lease has run out',
    options: {nodes: 3, replicas: 1, fsync: 'everysec', clocks: 'exact'},
    script: (stage) => restartsAtOnce(stage, stage.cast().source),
  },
  {
    name: 'history: the leader is back before its lease has run out',
    options: {nodes: 3, replicas: 1, fsync: 'everysec', clocks: 'exact'},
    script: (stage) => restartsAtOnce(stage, stage.leader),
  },
]
