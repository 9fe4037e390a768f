/**
 * All nodes get a signal while one disk fails, so they cannot stop in place yet. They do so as soon as that disk works
 * again or its node has left, instead of moving all buckets to one node.
 */
import {FIVE, STOP_MS, check, settled, stop, stopped} from './stops.scenario.ts'
import type {StopWish} from '../../../../src/core/cluster/membership/stop-duty.ts'
import type {Scenario} from '../../../../src/verify/sim/scenario.ts'
import type {Script, Stage} from '../../../../src/verify/sim/stage.ts'

const NODES = [0, 1, 2, 3, 4]

/** What a node does at a signal if its stop has an obstacle (`depart` in node/cluster/planned-stop.ts). */
function leaveUnannounced(stage: Stage, i: number): void {
  const node = stage.node(i)
  node.turn(() => {
    node.cluster.stop.announceLater({mode: 'leave', isForced: true, waitMs: 60_000, minCopies: 1})
    node.cluster.leave()
  })
}

function* diskFails(stage: Stage, bad: number): Script {
  const {ownDisk, cluster} = stage.node(bad)
  ownDisk!.fail(1)
  cluster.journal!.renew(stage.sim.bucketsInPlay)
  yield stage.must('the map shows the bad disk', () => stage.member(bad)!.hasBadDisk === true, STOP_MS)
}

function* signals(stage: Stage, bad: number, mode: StopWish['mode']): Script {
  for (const i of NODES) {
    if (mode === 'restart' && i !== bad) stop(stage, i, {isForced: true})
    else leaveUnannounced(stage, i)
  }
  const isStopping = (i: number): boolean => stage.member(i)?.isLeaving !== false || !!stage.member(i)!.stop
  yield stage.must('all nodes are stopping', () => NODES.every(isStopping), STOP_MS)
}

function* stopTogether(stage: Stage, nodes: readonly number[]): Script {
  yield* stopped(stage, ...nodes)
  const phases = nodes.map((i) => stage.node(i).cluster.stop.phase)
  const isInPlace = phases.every((phase) => phase === 'cluster-stop')
  check(stage, isInPlace, `the nodes did not stop together: ${phases.join()}`)
}

export const lateStop: readonly Scenario[] = [
  ...(['leave', 'restart'] as const).map((mode): Scenario => ({
    name: `signals to all nodes (${mode}) stop the cluster when the failing disk works again`,
    options: FIVE,
    *script(stage) {
      const {source} = stage.cast()
      yield* diskFails(stage, source)
      yield* signals(stage, source, mode)
      stage.node(source).ownDisk!.repair()
      yield* stopTogether(stage, NODES)
      for (const i of NODES) stage.begin(i)
      yield* settled(stage)
    },
  })),
  ...[0, 3].map((bad): Scenario => ({
    name: `signals to all nodes stop the other nodes in place when node ${bad} has left with its failing disk`,
    options: FIVE,
    *script(stage) {
      const others = NODES.filter((i) => i !== bad)
      const {ownDisk, cluster} = stage.node(bad)
      yield* diskFails(stage, bad)
      yield stage.must('it has given its buckets away', () => !stage.map.inSync.includes(stage.slot(bad)), STOP_MS)
      yield* signals(stage, bad, 'leave')
      yield stage.must('the node with the failing disk leaves', () => cluster.isGone, 2 * STOP_MS)
      yield* stopTogether(stage, others)
      ownDisk!.repair()
      stage.leave(bad)
      for (const i of others) stage.begin(i)
      yield* settled(stage)
    },
  })),
]
