import {LEASE_MS_MAX} from '../../../../src/constants.ts'
import type {Script, Stage} from '../../../../src/verify/sim/stage.ts'

/** Delays a node's links until no lease reaches it in time. The delay grows so slowly that the node is never silent. */
export function* slowDown(stage: Stage, i: number): Script {
  for (let ms = 25; ms <= 0.6 * LEASE_MS_MAX; ms += 25) {
    stage.sim.network.delays.set(stage.node(i).id, {fromMs: ms, toMs: ms})
    yield stage.wait(100)
  }
}
