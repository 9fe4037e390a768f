/**
 * Two versions of kv in one cluster: what the older one does not know, and a level that rises only when all know it.
 */
import {FEATURE_LEVEL, LEVEL_OLDEST, levelOf} from '../../../../src/base/feature-level.ts'
import {OP_PART_SET} from '../../../../src/record/op.ts'
import {makeRecord, writeRecord} from '../../../record/make.ts'
import {SERVED_MS} from './words.ts'
import type {Scenario} from '../../../../src/verify/sim/scenario.ts'
import type {Script, Stage} from '../../../../src/verify/sim/stage.ts'

const HEALED_MS = 15_000

/** Its process dies, and the next one is of the present version. */
function* replace(stage: Stage, i: number): Script {
  stage.lose(i, 'kill')
  yield stage.wait(500)
  stage.begin(i)
  yield stage.must('the cluster is whole again', () => stage.unsettled() === null, HEALED_MS)
}

/** What must never happen: the master sends a record of a type that the other node does not have. */
function* unknownRecord(stage: Stage): Script {
  const {bucket, source, copies} = stage.cast()
  const copy = copies[0]!
  const {effects} = stage.node(source).engine
  const record = makeRecord({op: OP_PART_SET, type: 1, bucket, epoch: effects.epoch[bucket]!, key: ''})
  writeRecord(effects.listener(bucket)!, {...record, seq: effects.seq[bucket]! + 1, time: 0})
  const isOut = (): boolean => !stage.map.isInSync(bucket, stage.slot(copy))
  yield stage.must('its master goes on without that copy', isOut, SERVED_MS)
  if (stage.node(copy).isDead) stage.sim.violated('the process ended')
  yield* replace(stage, copy)
}

/** The operator asks for the next level too early, and the leader dies meanwhile. */
function* halfUpgraded(stage: Stage): Script {
  const {sim} = stage
  const old = sim.ids.map((_, i) => i).filter((i) => levelOf(stage.node(i).incarnation) === LEVEL_OLDEST)
  for (const i of old) {
    stage.propose({type: 'level', level: FEATURE_LEVEL})
    yield stage.wait(100)
    if (stage.map.level !== LEVEL_OLDEST) sim.violated('the level rose above a member')
    yield* replace(stage, i)
  }
  stage.propose({type: 'level', level: FEATURE_LEVEL})
  const isRaised = (): boolean => sim.running().every(({cluster}) => cluster.map.level === FEATURE_LEVEL)
  yield stage.must('all agree on the new level', isRaised, SERVED_MS)
}

export const versions: readonly Scenario[] = [
  {name: 'a record that only a newer version knows costs a copy, not a process', script: unknownRecord},
  {
    name: 'a half upgraded cluster loses its leader, and is upgraded in the end',
    options: {isMixed: true},
    script: halfUpgraded,
  },
]
