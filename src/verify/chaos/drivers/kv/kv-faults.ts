/**
 * Injects each fault into a cluster of kv processes: the general faults of processes and links, and those that only kv
 * supports.
 */
import {whyNotAway} from '../../budget.ts'
import {planRestartAfterCheck} from './check-faults.ts'
import {freeData} from '../cluster.ts'
import {drawTime, FAULT_MS_MAX, FAULT_MS_MIN, pick} from '../draws.ts'
import {isNeeded, newestOf, statesOf} from './kv-states.ts'
import {pause} from '../../deadline.ts'
import {planMove} from './moves.ts'
import {isolate, NETWORK_FAULTS} from '../network-faults.ts'
import {
  canSpareOne,
  claim,
  KILLED_MS_MAX,
  KILLED_MS_MIN,
  orderlyEnd,
  planPause,
  PROCESS_FAULTS,
  seconds,
} from '../process-faults.ts'
import {planPower} from './power.ts'
import {planRestart, planStopAll} from './stop-faults.ts'
import {planBusy, planDiskFull, planSleep} from './machine-faults.ts'
import type {FaultKind} from '../../driver.ts'
import type {FaultPlan} from '../fault-book.ts'
import type {KvFaultTools} from './kv-cluster.ts'
import type {KvPlace} from './kv-place.ts'
import type {ProcessPlace} from '../place.ts'

/** The delay before a node tries to leave again. By then other faults may be over, and their nodes back. */
const LEAVE_AGAIN_MS = 3_000

type KvPlanner = (tools: KvFaultTools) => Promise<FaultPlan | null>

export const KV_FAULTS: Readonly<Record<FaultKind, KvPlanner>> = {
  ...PROCESS_FAULTS,
  ...NETWORK_FAULTS,
  join: planJoin,
  leave: planLeave,
  move: planMove,
  power: planPower,
  restart: planRestart,
  'stop-all': planStopAll,
  sleep: planSleep,
  busy: planBusy,
  'disk-full': planDiskFull,
  'restart-after-check': planRestartAfterCheck,
  'log-kill': planLogKill,
  'log-pause': async (tools) => planPause(tools, freeLog(tools)),
  'log-cut': async (tools) => planLogCut(tools),
}

function freeLog({cluster}: KvFaultTools): KvPlace | undefined {
  return cluster.places.find(({role, state, isBusy}) => role === 'log' && state === 'up' && !isBusy)
}

async function planJoin(tools: KvFaultTools): Promise<FaultPlan | null> {
  const {cluster, prng} = tools
  const place = pick(
    prng,
    cluster.places.filter(({isSpare, state, isBusy}) => isSpare && state === 'off' && !isBusy),
  )
  if (!place) return null
  const staysMs = drawTime(prng, FAULT_MS_MIN, FAULT_MS_MAX)
  let starting: Promise<void> = Promise.resolve()
  return claim(place, {
    places: [place.name],
    note: `joins, leaves again after ${seconds(staysMs)}`,
    begin: () => {
      starting = cluster.start(place)
      // Awaited in `finish`.
      starting.catch(() => undefined)
    },
    finish: async (wait) => {
      try {
        await starting
        await wait(staysMs)
        await leaveForGood(tools, place)
      } finally {
        // Do not leave a node running if it could not join, or could not leave gracefully.
        await place.kill()
        place.state = 'off'
        place.wipe()
      }
    },
  })
}

/**
 * Makes a node leave, and deletes its data dir. If it cannot leave gracefully, the others remove it like a node that
 * has lost its disk.
 */
async function leaveForGood(tools: KvFaultTools, place: ProcessPlace): Promise<void> {
  const {nodeId} = place
  place.beginStop()
  let code = await orderlyEnd(tools, place)
  while (code === 0 && (await hasStayed(tools, nodeId))) {
    tools.event(`${place.name} stopped without leaving (no leader, or no node had room); the tester tries again`)
    await tools.cluster.start(place)
    await pause(LEAVE_AGAIN_MS)
    place.beginStop()
    code = await orderlyEnd(tools, place)
  }
  place.wipe()
  place.state = 'off'
  if (code !== 0) await tools.cluster.replace(place, nodeId)
}

/** True if the newest cluster map still needs the node. */
async function hasStayed({cluster}: KvFaultTools, nodeId: string): Promise<boolean> {
  const newest = newestOf((await statesOf(cluster.places.filter(({state}) => state === 'up'))).values())
  return newest !== null && isNeeded(newest, nodeId)
}

async function planLeave(tools: KvFaultTools): Promise<FaultPlan | null> {
  const {cluster, prng} = tools
  // Choose only an admitted member. Any other node would exit without a handover, and its disk would then be wiped.
  const members = (await cluster.facts())?.up ?? []
  const place = pick(
    prng,
    freeData(cluster).filter(({isSpare, name}) => !isSpare && members.includes(name)),
  )
  if (!place || !canSpareOne(tools)) return null
  const awayMs = drawTime(prng, FAULT_MS_MIN, FAULT_MS_MAX)
  return claim(place, {
    places: [place.name],
    note: `leaves permanently; a new node replaces it after ${seconds(awayMs)}`,
    begin: () => place.beginStop(),
    finish: async (wait) => {
      await leaveForGood(tools, place)
      await wait(awayMs)
      await cluster.start(place)
    },
  })
}

async function planLogKill(tools: KvFaultTools): Promise<FaultPlan | null> {
  const {cluster, prng} = tools
  const place = freeLog(tools)
  const facts = await cluster.facts()
  if (!place || !facts || whyNotAway(facts, [place.name]) !== null) return null
  const downMs = drawTime(prng, KILLED_MS_MIN, KILLED_MS_MAX)
  const damage = prng.below(2) === 0 ? prng.fork() : null
  return claim(place, {
    places: [place.name],
    note: `${damage ? 'power cut' : 'SIGKILL'}, started again after ${seconds(downMs)}`,
    begin: async () => {
      await place.kill()
      if (damage) place.losePower(damage)
    },
    finish: async (wait) => {
      await wait(downMs)
      await cluster.start(place)
    },
  })
}

async function planLogCut({cluster, prng}: KvFaultTools): Promise<FaultPlan | null> {
  const {log} = cluster
  return log?.state === 'up' ? isolate(cluster, prng, log.name, prng.below(2) === 0 ? 'cut' : 'late') : null
}
