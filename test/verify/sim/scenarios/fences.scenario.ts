/** Each fence stays up, and the other databases go on, when the bucket behind it gets another master. */
import {tagBucket} from '../../../../src/base/database-tag.ts'
import {hasFence} from '../../../../src/core/execution/admission/fences.ts'
import {CONVERTED, FENCES, RESTORED, type Fence} from '../../../../src/verify/sim/fences/fences.ts'
import {OPTIONS} from './batches.scenario.ts'
import type {Scenario} from '../../../../src/verify/sim/scenario.ts'
import type {Script, Stage} from '../../../../src/verify/sim/stage.ts'

const CHANGES = ['dies', 'hands it over'] as const
/** The tool has written behind the fence by then. */
const WORKED_MS = 400
const ENDED_MS = 15_000

function* masterChanges(stage: Stage, kind: Fence, change: (typeof CHANGES)[number]): Script {
  const operator = stage.sim.fences!
  const bucket = tagBucket(kind === 'conversion' ? CONVERTED : RESTORED)
  operator.start([kind])
  yield stage.until('the fence is up', () => stage.sim.running().every(({engine}) => hasFence(engine)))
  operator.stop()
  yield stage.wait(WORKED_MS)
  const [master, replica] = stage.map.copies(bucket).map((slot) => stage.nodeOf(slot))
  if (change === 'dies') stage.lose(master!, 'kill')
  else stage.move(bucket, replica!)
  yield stage.until(
    'another master serves behind the fence',
    () => operator.current === kind && stage.isServedWithout(bucket, [master!]),
  )
  yield stage.must('the tool ends, and every database takes writes', () => operator.unfinished() === null, ENDED_MS)
}

export const fences: readonly Scenario[] = FENCES.flatMap((kind) =>
  CHANGES.map((change) => ({
    name: `the master of a bucket ${change} behind the fence of a ${kind}`,
    options: {...OPTIONS, nodes: 3, hasFences: true, isSpread: kind === 'restore-spread'},
    script: (stage: Stage) => masterChanges(stage, kind, change),
  })),
)
