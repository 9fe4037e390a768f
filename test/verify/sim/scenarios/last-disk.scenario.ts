/** A restart does not leave a bucket only to a node whose disk is full. */
import {FIVE, STOP_MS, check, restarts, settled, stop, stopped} from './stops.scenario.ts'
import type {Scenario} from '../../../../src/verify/sim/scenario.ts'
import type {Stage} from '../../../../src/verify/sim/stage.ts'

export const lastDisk: readonly Scenario[] = [
  {
    name: 'a restart is refused while the other copy has a full disk',
    options: FIVE,
    *script(stage) {
      const {source, copies} = stage.cast()
      const {engine} = stage.node(copies[0]!)
      engine.diskProblem = 'It is full'
      yield stage.wait(500)
      stop(stage, source)
      const {stop: duty} = stage.node(source).cluster
      yield stage.must('it is refused', () => duty.phase === 'refused' && /working disk/.test(duty.problem), STOP_MS)
      engine.diskProblem = ''
      yield stage.wait(500)
      yield* restarts(stage, source)
    },
  },
  ...[true, false].map((isFreed) => ({
    name: `a restart that has begun waits for the other copy's full disk, which is ${isFreed ? '' : 'never '}freed`,
    options: FIVE,
    *script(stage: Stage) {
      const {source, copies} = stage.cast()
      const {engine} = stage.node(copies[0]!)
      stop(stage, source)
      engine.diskProblem = 'It is full'
      yield stage.wait(STOP_MS)
      check(stage, !stage.member(source)!.isDown, 'the last working disk of a bucket has gone away')
      if (isFreed) engine.diskProblem = ''
      else yield stage.wait(STOP_MS)
      yield* stopped(stage, source)
      engine.diskProblem = ''
      stage.begin(source)
      yield* settled(stage)
    },
  })),
]
