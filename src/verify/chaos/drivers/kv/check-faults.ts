/**
 * Crashes nodes one after another, as fast as `kv cluster check` allows, because operators and their scripts rely on
 * that command. The second crash does not consult the budget. So no other fault may be active meanwhile, or a loss
 * would be the tester's fault.
 */
import {formatAddress} from '../../../../base/address.ts'
import {checkCluster} from '../../../../cli/check/cluster-health.ts'
import {KvError} from '../../../../errors.ts'
import {pause} from '../../deadline.ts'
import {freeData} from '../cluster.ts'
import {drawTime, pick} from '../draws.ts'
import {claim, drawVictim, KILLED_MS_MAX, KILLED_MS_MIN, seconds} from '../process-faults.ts'
import {linkTo} from '../../../../cli/connection/connect.ts'
import type {FaultPlan} from '../fault-book.ts'
import type {ProcessPlace} from '../place.ts'
import type {KvFaultTools} from './kv-cluster.ts'

const TIMEOUT_MS = 60_000
/** Polls more often than `kv cluster check --wait`, to catch a check that is wrong only for a moment. */
const POLL_MS = 20

export async function planRestartAfterCheck(tools: KvFaultTools): Promise<FaultPlan | null> {
  const {cluster, prng} = tools
  const first = cluster.isCalm ? await drawVictim(tools, false) : null
  const next = pick(
    prng,
    freeData(cluster).filter((place) => place !== first),
  )
  if (!first || !next) return null
  const downMs = drawTime(prng, KILLED_MS_MIN, KILLED_MS_MAX)
  return {
    isAlone: true,
    ...claim(first, {
      places: [first.name, next.name],
      note: `${first.name}: SIGKILL, started again; ${next.name}: SIGKILL as soon as kv cluster check exits 0`,
      begin: () => first.kill(),
      finish: async (wait) => {
        await cluster.start(first)
        await untilHealthy(tools, first)
        await next.kill()
        await wait(downMs)
        await cluster.start(next)
      },
    }),
  }
}

/** Waits until `kv cluster check` would exit 0. Errors: E_TIMEOUT. */
async function untilHealthy({cluster}: KvFaultTools, {address}: ProcessPlace): Promise<void> {
  const flags = {node: formatAddress(address), ...cluster.tls}
  const link = linkTo(flags)
  const until = performance.now() + TIMEOUT_MS
  let problems = ['no node answers']
  try {
    while (performance.now() < until && !cluster.signal.aborted) {
      problems = await checkCluster(link, flags).then(
        (checked) => checked.problems.map(({text}) => text),
        (error: unknown) => [String(error)],
      )
      if (problems.length === 0) return
      await pause(POLL_MS)
    }
  } finally {
    link.close()
  }
  throw new KvError(
    'E_TIMEOUT',
    `kv cluster check did not exit 0 within ${seconds(TIMEOUT_MS)}: ${problems.join('; ')}`,
  )
}
