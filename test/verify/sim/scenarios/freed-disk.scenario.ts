/** When a full disk gets room again, the Raft log may notice that a second before the journal does. */
import {DISK_RETRY_MS} from '../../../../src/constants.ts'
import {DISK_GRACE_MS} from '../../../../src/core/cluster/recovery/own-disk.ts'
import {FIVE, STOP_MS, check, settled, signals, stopsAll} from './stops.scenario.ts'
import type {Scenario} from '../../../../src/verify/sim/scenario.ts'
import type {Script, Stage} from '../../../../src/verify/sim/stage.ts'

/** Fails both logs of node `i`, and then lets only its Raft log recover. */
function* raftLogRecovers(stage: Stage, i: number): Script {
  const {engine, ownDisk} = stage.node(i)
  engine.diskProblem = 'It is full'
  ownDisk!.fail(1)
  yield stage.wait(2 * DISK_GRACE_MS)
  check(stage, !stage.member(i)!.hasBadDisk, 'a node that cannot write its Raft log gives its buckets away')
  engine.diskProblem = ''
}

export const freedDisk: readonly Scenario[] = [
  {
    name: 'a freed disk is not marked as bad before its journal has tried it',
    options: FIVE,
    *script(stage) {
      const {source} = stage.cast()
      yield* raftLogRecovers(stage, source)
      yield stage.wait(DISK_RETRY_MS)
      check(stage, !stage.member(source)!.hasBadDisk, 'the map says that a working disk is bad')
      stage.node(source).ownDisk!.repair()
    },
  },
  {
    name: 'signals to all nodes stop the cluster right after a disk was freed',
    options: FIVE,
    *script(stage) {
      const {source} = stage.cast()
      yield* raftLogRecovers(stage, source)
      yield stage.wait(DISK_RETRY_MS / 2)
      stage.node(source).ownDisk!.repair()
      yield* stopsAll(stage, () => signals(stage, 'leave'))
      for (const i of stage.sim.ids.keys()) stage.begin(i)
      yield* settled(stage)
    },
  },
  ...[true, false].map((doesFail): Scenario => ({
    name: `a disk with room only for the Raft log is marked as bad if the journal's try ${doesFail ? 'fails' : 'hangs'}`,
    options: FIVE,
    *script(stage) {
      const {source} = stage.cast()
      const node = stage.node(source)
      yield* raftLogRecovers(stage, source)
      yield stage.wait(100)
      if (doesFail) node.turn(() => node.cluster.disk!.fail('It fails', node.cluster.now))
      const isMarked = (): boolean => stage.member(source)!.hasBadDisk === true
      yield stage.must('the map shows the bad disk', isMarked, doesFail ? DISK_RETRY_MS / 2 : STOP_MS)
      node.ownDisk!.repair()
    },
  })),
]
