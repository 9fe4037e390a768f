/**
 * The faults that stop, kill or pause a process, and later restart or resume it at the same place. Every driver that
 * starts processes uses them.
 */
import {LEASE_MS_MAX} from '../../../constants.ts'
import {whyNotAway, whyNotLose} from '../budget.ts'
import {pause} from '../deadline.ts'
import {freeData, type FaultTools, type FaultyCluster, type Planner} from './cluster.ts'
import {drawTime, FAULT_MS_MAX, pick} from './draws.ts'
import type {FaultPlan} from './fault-book.ts'
import type {ProcessPlace} from './place.ts'
import type {FaultKind} from '../driver.ts'

type ProcessKind = Extract<FaultKind, 'stop' | 'kill' | 'kill-in-stop' | 'bounce' | 'wipe' | 'pause'>

export const KILLED_MS_MIN = 200
export const KILLED_MS_MAX = 6_000
const BOUNCE_MS_MAX = 50
const BUDGET_POLL_MS = 50
/**
 * If clients use databases, the victim is usually the master of one. But replicas and nodes that only forward requests
 * must die too, so one in this many victims is drawn from all nodes.
 */
const ANY_VICTIM_ONE_IN = 4
const LEASES = [0.5, 1, 3]

export const PROCESS_FAULTS: Readonly<Record<ProcessKind, Planner>> = {
  stop: planStop,
  kill: (tools) => planCrash(tools, {downMs: drawTime(tools.prng, KILLED_MS_MIN, KILLED_MS_MAX), isWiped: false}),
  bounce: (tools) => planCrash(tools, {downMs: tools.prng.below(BOUNCE_MS_MAX), isWiped: false}),
  wipe: (tools) => planCrash(tools, {downMs: drawTime(tools.prng, KILLED_MS_MIN, KILLED_MS_MAX), isWiped: true}),
  'kill-in-stop': planKillInStop,
  pause: async (tools) => planPause(tools, pick(tools.prng, freeData(tools.cluster))),
}

/** Wraps a plan so that no other fault touches this place's process while it is active. */
export function claim(place: ProcessPlace, plan: FaultPlan): FaultPlan {
  return {
    ...plan,
    begin: async () => {
      place.isBusy = true
      try {
        await plan.begin()
      } catch (error) {
        place.isBusy = false
        throw error
      }
    },
    finish: async (wait) => {
      try {
        await plan.finish(wait)
      } finally {
        place.isBusy = false
      }
    },
  }
}

/** True if one free data node can go, and enough remain to hold all copies. */
export function canSpareOne({cluster, replicas, nodes}: FaultTools): boolean {
  const others = freeData(cluster).length - 1
  return others >= Math.max(1, Math.min(replicas + 1, nodes - 1))
}

/** Draws one of the places that the budget allows to lose their memory now. */
export async function drawVictim({cluster, prng}: FaultTools, losesDisk: boolean): Promise<ProcessPlace | null> {
  const facts = await cluster.facts()
  if (!facts) return null
  // A node that has just started can be drawn too, but the facts exclude it until it is calm.
  const may = freeData(cluster).filter(({name}) => whyNotLose(facts, name, losesDisk) === null)
  const masters = new Set(facts.databaseMasters?.values())
  const aimed = may.filter(({name}) => masters.has(name))
  return pick(prng, aimed.length > 0 && prng.below(ANY_VICTIM_ONE_IN) > 0 ? aimed : may) ?? null
}

async function planStop(tools: FaultTools): Promise<FaultPlan | null> {
  // Without a handover, a stop is as bad as a crash, so the budget must allow it.
  const {isHandover} = tools.cluster.stopping
  const place = isHandover ? pick(tools.prng, freeData(tools.cluster)) : await drawVictim(tools, false)
  if (!place || !canSpareOne(tools)) return null
  const downMs = drawTime(tools.prng, 0, FAULT_MS_MAX)
  return claim(place, {
    places: [place.name],
    note: `SIGTERM, ${seconds(downMs)} down`,
    begin: () => place.beginStop(),
    finish: async (wait) => {
      await orderlyEnd(tools, place)
      await wait(downMs)
      await tools.cluster.start(place)
    },
  })
}

/** Waits for the process to exit after SIGTERM, and resolves to the exit code. A non-zero code becomes an event. */
export async function orderlyEnd(tools: FaultTools, place: ProcessPlace): Promise<number | null> {
  const code = await place.exited()
  if (code !== 0)
    tools.event(`${place.name} did not stop gracefully (${code === null ? 'killed' : `exit code ${code}`})`)
  return code
}

interface Crash {
  readonly downMs: number
  readonly isWiped: boolean
}

async function planCrash(tools: FaultTools, {downMs, isWiped}: Crash): Promise<FaultPlan | null> {
  const place = await drawVictim(tools, isWiped)
  if (!place) return null
  const {nodeId} = place
  return claim(place, {
    places: [place.name],
    note: `SIGKILL, ${isWiped ? 'data dir emptied, ' : ''}started again after ${seconds(downMs)}`,
    begin: () => place.kill(),
    finish: async (wait) => {
      if (isWiped) place.wipe()
      await wait(downMs)
      await tools.cluster.start(place)
      // The former node will not come back.
      if (isWiped) await tools.cluster.replace(place, nodeId)
    },
  })
}

async function planKillInStop(tools: FaultTools): Promise<FaultPlan | null> {
  const place = await drawVictim(tools, false)
  if (!place || !canSpareOne(tools)) return null
  const afterMs = tools.prng.below(tools.cluster.stopping.ms)
  const downMs = drawTime(tools.prng, KILLED_MS_MIN, KILLED_MS_MAX)
  return claim(place, {
    places: [place.name],
    note: `SIGTERM, SIGKILL ${afterMs} ms later, ${seconds(downMs)} down`,
    begin: () => place.beginStop(),
    finish: async (wait) => {
      await pause(afterMs)
      const isKilled = await killWhenAllowed(tools.cluster, place)
      await wait(downMs)
      await tools.cluster.start(place)
      if (!isKilled) throw new Error('the node stopped before it could be killed')
    },
  })
}

/**
 * Kills the process as soon as the budget allows it. The budget is checked again, because other faults may have begun
 * since the plan. Resolves to false if the process exited first.
 */
async function killWhenAllowed(cluster: FaultyCluster, place: ProcessPlace): Promise<boolean> {
  while (place.pid !== null) {
    const facts = await cluster.facts(place)
    if (facts && place.pid !== null && whyNotLose(facts, place.name, false) === null) {
      await place.kill()
      return true
    }
    await pause(BUDGET_POLL_MS)
  }
  return false
}

export async function planPause(tools: FaultTools, place: ProcessPlace | undefined): Promise<FaultPlan | null> {
  const facts = await tools.cluster.facts()
  if (!place || !facts || whyNotAway(facts, [place.name]) !== null) return null
  const leases = LEASES[tools.prng.below(LEASES.length)]!
  const ms = leases * LEASE_MS_MAX
  return claim(place, {
    places: [place.name],
    note: `SIGSTOP for ${seconds(ms)} (${leases} x the failure timeout)`,
    begin: () => place.pause(),
    finish: async (wait) => {
      await wait(ms)
      place.resume()
    },
  })
}

/** Formats a duration for a fault's note. */
export function seconds(ms: number): string {
  return ms < 1_000 ? `${Math.round(ms)} ms` : `${(ms / 1000).toFixed(1)} s`
}
