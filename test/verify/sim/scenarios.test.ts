/**
 * Every scenario holds: a node is lost exactly at a step, and the cluster heals with nothing lost, stale or served
 * twice. To run one with its trace, give its name, or a part of it: `SCENARIO='vshard#576' npx vitest run
 * test/verify/sim/scenarios.test.ts`.
 *
 * @module-tag release
 */
import {describe, expect, test} from 'vitest'
import {runScenario} from '../../../src/verify/sim/scenario.ts'
import {backup} from './scenarios/backup.scenario.ts'
import {batches} from './scenarios/batches.scenario.ts'
import {busy} from './scenarios/busy.scenario.ts'
import {commitBugs} from './scenarios/commit-bugs.scenario.ts'
import {crossing} from './scenarios/crossing.scenario.ts'
import {oneServer} from './scenarios/one-server.scenario.ts'
import {cutOff} from './scenarios/cut-off.scenario.ts'
import {disks} from './scenarios/disks.scenario.ts'
import {failover} from './scenarios/failover.scenario.ts'
import {fences} from './scenarios/fences.scenario.ts'
import {formerMaster} from './scenarios/former-master.scenario.ts'
import {freedDisk} from './scenarios/freed-disk.scenario.ts'
import {lateStop} from './scenarios/late-stop.scenario.ts'
import {handoff} from './scenarios/handoff.scenario.ts'
import {heavy} from './scenarios/heavy.scenario.ts'
import {history} from './scenarios/history.scenario.ts'
import {join} from './scenarios/join.scenario.ts'
import {knownBugs} from './scenarios/known-bugs.scenario.ts'
import {search} from './scenarios/search.scenario.ts'
import {lanes} from './scenarios/lanes.scenario.ts'
import {firewalls, leases} from './scenarios/leases.scenario.ts'
import {leave} from './scenarios/leave.scenario.ts'
import {memory} from './scenarios/memory.scenario.ts'
import {orders} from './scenarios/orders.scenario.ts'
import {outside} from './scenarios/outside.scenario.ts'
import {lastDisk} from './scenarios/last-disk.scenario.ts'
import {ownFaults} from './scenarios/own-faults.scenario.ts'
import {recover} from './scenarios/recover.scenario.ts'
import {restart} from './scenarios/restart.scenario.ts'
import {spread} from './scenarios/spread.scenario.ts'
import {stalls} from './scenarios/stalls.scenario.ts'
import {stops} from './scenarios/stops.scenario.ts'
import {unsynced} from './scenarios/unsynced.scenario.ts'
import {versions} from './scenarios/versions.scenario.ts'
import {whole} from './scenarios/whole.scenario.ts'
import type {Scenario} from '../../../src/verify/sim/scenario.ts'
import type {InjectedBug} from '../../../src/base/injected-bugs.ts'

const FAMILIES: Readonly<Record<string, readonly Scenario[]>> = {
  handoff,
  failover,
  join,
  leave,
  restart,
  history,
  stalls,
  backup,
  busy,
  'a busy former master': formerMaster,
  leases,
  'cut-off masters': cutOff,
  'two versions': versions,
  orders,
  disks,
  unsynced,
  'planned stops': stops,
  'the last working disk': lastDisk,
  'a freed disk': freedDisk,
  'signals to all nodes while a disk fails': lateStop,
  'forwarded batches': batches,
  'batches of outside senders': outside,
  'the spread database': spread,
  'transactions over several buckets': crossing,
  'several buckets as one server': oneServer,
  'the whole spread database': whole,
  lanes,
  search,
  fences,
  'heavy buckets': heavy,
  'full memory': memory,
  'most disks are gone': recover,
  'known bugs of others': knownBugs,
  'faults of our own': ownFaults,
}

/** `.ci/run` has time for a sample of these families. */
const SAMPLED = [
  knownBugs,
  stops,
  lastDisk,
  memory,
  leases,
  cutOff,
  batches,
  outside,
  spread,
  crossing,
  lanes,
  search,
  fences,
]
const SAMPLE_ONE_IN = 8

const wanted = process.env['SCENARIO']
const all = Object.values(FAMILIES).flat()

function run(scenario: Scenario): void {
  const {violations, steps} = runScenario(scenario, wanted === undefined ? undefined : (line) => console.log(line))
  expect(violations, `after: ${steps.join(', ')}`).toEqual([])
  expect(steps.length).toBeGreaterThan(0)
}

function chosen(scenarios: readonly Scenario[]): readonly Scenario[] {
  return wanted === undefined ? scenarios : scenarios.filter(({name}) => name.includes(wanted))
}

for (const [family, scenarios] of Object.entries(FAMILIES)) {
  if (chosen(scenarios).length === 0) continue
  describe(family, () => {
    for (const [i, scenario] of chosen(scenarios).entries()) {
      const {name, bug} = scenario
      const options = {tags: SAMPLED.includes(scenarios) && i % SAMPLE_ONE_IN === 0 ? ['ci'] : []}
      test(bug === undefined ? name : `${name}: ${bug}`, options, () => run(scenario))
    }
  })
}

describe('the scenarios themselves', () => {
  test('no two have the same name', () => {
    const names = all.map(({name}) => name)
    expect(new Set(names).size).toBe(names.length)
  })

  test('one whose step never comes has failed', () => {
    const never: Scenario = {
      name: 'never',
      *script(stage) {
        yield stage.until('the end of days', () => false, 500)
      },
    }
    expect(runScenario(never).violations[0]).toContain('void: "the end of days" was not reached within 500 ms')
  })

  test('one whose demand is not met has failed', () => {
    const demanding: Scenario = {
      name: 'demanding',
      *script(stage) {
        yield stage.wait(1)
      },
      demand: () => 'more',
    }
    expect(runScenario(demanding).violations[0]).toContain('more')
  })

  test('two runs of one are the same to the last event', {tags: ['ci']}, () => {
    const lines: string[][] = [[], []]
    const [one, other] = lines.map((list) => runScenario(knownBugs[0]!, (line) => list.push(line)))
    expect(lines[0]).toEqual(lines[1])
    expect(one).toEqual(other)
  })

  test.each(firewalls)(
    'the invariant alone finds the injected bug promote-on-reset: $name',
    {tags: ['ci']},
    (scenario) => {
      const options = {clients: 1, injectedBugs: new Set(['promote-on-reset'] as const)}
      expect(runScenario({...scenario, options}).violations[0]).toMatch(/R7: .* under leases/)
    },
  )

  /** Bugs on purpose that steps bring out at once, where seeds need luck. */
  // Which of them finds it changes with every change of timing; that one does must not.
  test.each<[InjectedBug, readonly Scenario[]]>([
    ['keep-seat', restart],
    ['skip-epoch-check', knownBugs],
    ['early-join', handoff.slice(1, 2)],
    ['drop-tail', [...failover, ...restart, ...knownBugs]],
    ['lost-is-empty', knownBugs],
    ['outsider-serves', disks],
    ['renewal-drops', disks],
    ['unfinished-image-counts', disks.slice(-1)],
    ['any-past', disks],
    ['catch-up-skips', stops],
    ['second-cluster', stops],
    ['forward-twice', batches.slice(0, 1)],
    ['forward-rereads', batches.slice(0, 1)],
    ['lane-twice', lanes.slice(0, 1)],
    ['lane-wrong-client', lanes.slice(1, 2)],
    ['search-ungated', search.slice(0, 1)],
    ['search-asks-once', search.slice(1, 2)],
    ['index-misses-undo', search.slice(2, 3)],
    ['receipt-outlives-copy', batches.slice(2, 3)],
    ['handover-evicts', memory.slice(0, 1)],
    ...commitBugs.map(([bug, scenario]): [InjectedBug, Scenario[]] => [bug, [scenario]]),
  ])('the injected bug %s is found by one of those that should', (plant, scenarios) => {
    const finder = scenarios.find((scenario) => {
      const options = {...scenario.options, injectedBugs: new Set([plant])}
      return runScenario({...scenario, options}).violations.length > 0
    })
    expect(finder?.name).toBeDefined()
  })
})
