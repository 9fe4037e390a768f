/**
 * The two nodes of a handoff learn of it at different times. A client that follows MOVED must not go round in circles.
 */
import {expect, test} from 'vitest'
import {ROLE_FOREIGN} from '../../../src/core/cluster/replication/roles.ts'
import {runScenario} from '../../../src/verify/sim/scenario.ts'

const DELAY_MS = 300

test.each(['target', 'source'] as const)(
  'the old master redirects as soon as the new one serves, if the %s is slow',
  (slow) => {
    const {violations} = runScenario({
      name: `a handoff with a slow ${slow}`,
      options: {clients: 1, pace: 1_000},
      *script(stage) {
        const {bucket, source, copies} = stage.cast()
        const target = copies[0]!
        const {network, ids} = stage.sim
        const redirects = (i: number): boolean => stage.role(i, bucket) === ROLE_FOREIGN
        network.delays.set(ids[{source, target}[slow]]!, {fromMs: 0, toMs: DELAY_MS})
        stage.move(bucket, target)
        yield stage.until('one of them acts on the move', () => redirects(source) || stage.isServedBy(bucket, target))
        if (redirects(source) && redirects(target)) stage.sim.violated('each of them redirects to the other')
        yield stage.must('the source redirects', () => redirects(source), DELAY_MS + 50)
        network.delays.clear()
      },
    })
    expect(violations).toEqual([])
  },
)
