/**
 * Seeds of the simulator as `kv chaos` runs them: what their code throws is a violation of that seed, and what proves
 * nothing is void.
 *
 * @module-tag release
 */
import {writeFileSync} from 'node:fs'
import {join} from 'node:path'
import {pathToFileURL} from 'node:url'
import {expect, test} from 'vitest'
import {AssertionError} from '../../../src/base/assert.ts'
import {NO_TOTALS} from '../../../src/verify/checker/totals.ts'
import {planChaos} from '../../../src/verify/chaos/plan.ts'
import {simRecord} from '../../../src/verify/chaos/simulated/sim-record.ts'
import {runSeeds} from '../../../src/verify/chaos/simulated/sim-run.ts'
import {runSeed} from '../../../src/verify/sim/seed.ts'
import {tempDir} from '../../support/temp.ts'
import type {RunRecord} from '../../../src/verify/chaos/run-record.ts'

const RESULT = {
  violations: [],
  checked: {...NO_TOTALS, ok: 1_000, reads: 500},
  faults: {kill: 1},
  events: 1,
  trace: [],
}

/** Three seeds, from 5 on, in a thread that answers each `task` with what `body` says. */
async function recordOf(body: string, seedTimeoutMs = 60_000): Promise<RunRecord> {
  const file = join(tempDir('seeds').path, 'thread.mjs')
  const answer = `const result = {...${JSON.stringify(RESULT)}, seed: task.seed}`
  writeFileSync(
    file,
    `import {parentPort} from 'node:worker_threads'
    parentPort.on('message', (task) => { ${answer}; ${body}; parentPort.postMessage(result) })`,
  )
  const {signal} = new AbortController()
  const shape = {firstSeed: 5, seeds: 3, durationMs: Infinity, seconds: 1, plants: [], signal}
  const totals = await runSeeds({...shape, worker: pathToFileURL(file), seedTimeoutMs}, () => undefined)
  const flags = {nodes: 5, replicas: 1, keys: '2k', clients: 1, rate: '2k', faults: 'all', every: '10s', report: 'r'}
  const others = {'log-node': false, 'value-size': '64', 'seed-seconds': 1, plants: [], 'keep-going': false, yes: false}
  const plan = planChaos({...flags, ...others, driver: 'sim', seeds: 3, seed: 5}, {kvVersion: '0'})
  return simRecord(totals, plan, {kvVersion: '0', machine: '', startedAt: '', durationMs: 1}, 'again', false)
}

test('an exception during a seed is a violation, and keeps the findings so far', () => {
  let isThrown = false
  const trace = (line: string): void => {
    if (isThrown || !line.includes('faults end')) return
    isThrown = true
    throw new AssertionError('two masters')
  }
  const {violations, operations} = runSeed(7, {seconds: 2, trace})
  expect(violations).toEqual([expect.stringMatching(/the code threw AssertionError: two masters at .*sim-run\.test/)])
  expect(operations.ok).toBeGreaterThan(0)
})

test('seeds that are in order pass', async () => {
  expect(await recordOf('')).toMatchObject({verdict: 'pass', reasons: []})
})

test('a violation stays one though it cannot be repeated for its trace', async () => {
  const body = `if (task.isTraced) throw new Error('out of memory'); result.violations = ['at 1.0 ms: stale']`
  const record = await recordOf(body)
  expect(record).toMatchObject({verdict: 'violation', command: 'again'})
  expect(record.reasons).toEqual([expect.stringMatching(/^seed \d, at 1\.0 ms: stale$/)])
})

test.each([
  ['whose faults never come', 'result.faults = {}', /^no fault happened$/],
  ['that answer nothing', 'result.checked.ok = 0', /^only 0 operations were answered$/],
  ['that prove nothing themselves', `result.violations = ['at 1.0 ms: void: nothing']`, /^seed \d, at 1\.0 ms: void/],
  ['whose thread ends', `throw new Error('out of memory')`, /^the thread that ran seed \d ended: out of memory$/],
])('seeds %s are void', async (_, body, reason) => {
  expect(await recordOf(body)).toMatchObject({
    verdict: 'void',
    reasons: expect.arrayContaining([expect.stringMatching(reason)]),
  })
})

test('a seed that never ends is void, and ends the run', async () => {
  expect(await recordOf('for (;;);', 500)).toMatchObject({
    verdict: 'void',
    reasons: expect.arrayContaining([expect.stringMatching(/^seed \d had not finished after 0\.5 s$/)]),
  })
})
