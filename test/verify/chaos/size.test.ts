/** The tester fits its run to the machine, and slows its clients down while the machine has other work. */
import {spawn} from 'node:child_process'
import {once} from 'node:events'
import {describe, expect, onTestFinished, test} from 'vitest'
import {measureCores} from '../../../src/verify/chaos/machine.ts'
import {planChaos} from '../../../src/verify/chaos/plan.ts'
import {sizeLines} from '../../../src/verify/chaos/report/conclusion.ts'
import {checkIdle} from '../../../src/verify/chaos/run/idle-check.ts'
import {Pace} from '../../../src/verify/chaos/run/pace.ts'
import {needsPrograms} from '../../support/programs.ts'
import {CALM} from './outages/record.ts'
import type {Place} from '../../../src/verify/chaos/driver.ts'
import type {ChaosFlags} from '../../../src/verify/chaos/flags.ts'
import type {Moment} from '../../../src/verify/chaos/outages/moments.ts'
import type {Stall} from '../../../src/verify/chaos/outages/stalls.ts'

const FLAGS: ChaosFlags = {
  ...{replicas: 1, 'log-node': false, 'value-size': '64', faults: 'all', every: '10s', seed: 7, report: 'out'},
  ...{driver: 'kv', 'seed-seconds': 10, plants: [], 'keep-going': false, yes: false},
}

describe('the size of a run', () => {
  const planOn = (cores: number, flags: Partial<ChaosFlags> = {}) =>
    planChaos({...FLAGS, ...flags}, {kvVersion: '1', cores})

  test.each<[number, Partial<ChaosFlags>, object]>([
    [0.1, {}, {nodes: 3, clients: 10, keys: 500, rate: 100}],
    [2, {}, {nodes: 3, clients: 40, keys: 800, rate: 800}],
    [2, {proxy: true}, {nodes: 3, clients: 20, keys: 500, rate: 400}],
    [2, {replicas: 3}, {nodes: 5}],
    [8, {}, {nodes: 5, clients: 100, keys: 2_000, rate: 2_000}],
  ])('fits %d cores with %j', (cores, flags, size) => {
    expect(planOn(cores, flags).settings).toMatchObject({...size, slowsDown: true})
  })

  test('is what the flags say, and a typed rate is never lowered', () => {
    const {settings} = planOn(1, {nodes: 7, clients: 3, keys: '9k', rate: '5k'})
    expect(sizeLines(1, settings)).toEqual([
      'This machine has the power of 1.0 free cores. The run has 7 nodes, 3 clients, 9,000 keys and 5,000 operations a second.',
    ])
  })

  test('is in the command that repeats the run, apart from a rate that the tester varies', () => {
    expect(planOn(2).command).toMatch(/--nodes 3 .*--keys 800 --clients 40 --value-size/)
  })

  test('rests on a measurement of the machine', {tags: ['ci']}, async () => {
    expect(await measureCores()).toBeGreaterThan(0)
  })
})

describe('the pace of the clients', () => {
  const NOW_MS = 10_000
  const turnsOf = (change: Partial<Moment>, periods: Stall[] = [], slowsDown = true): number => {
    const driver = {moments: [{...CALM, ...change}], stalls: {periods, totalMs: 0}}
    const pace = new Pace(driver, {rate: 100, slowsDown}, () => NOW_MS)
    return Array.from({length: 100}, () => pace.skipsTurn()).filter((skips) => !skips).length
  }
  const stallUntil = (endedMs: number): Stall[] => [{name: 'n1', beganMs: 0, endedMs}]

  test('is a quarter while a node starts or receives buckets, and just after a stall', () => {
    expect([turnsOf({starting: ['n1']}), turnsOf({receivers: ['n1']}), turnsOf({}, stallUntil(9_000))]).toEqual([
      25, 25, 25,
    ])
  })

  test('is full at other times, and always if the user has typed the rate', () => {
    expect([turnsOf({}, stallUntil(8_000)), turnsOf({starting: ['n1']}, [], false)]).toEqual([100, 100])
  })
})

test('a process that spins fails the final checks', {tags: ['ci']}, async () => {
  needsPrograms('Linux')
  const placeOf = async (name: string, script: string): Promise<Place> => {
    const child = spawn(process.execPath, ['-e', `console.log('started'); ${script}`])
    onTestFinished(() => void child.kill('SIGKILL'))
    await once(child.stdout, 'data')
    return {name, address: {host: '127.0.0.1', port: 1}, state: 'up', pid: child.pid!}
  }
  const places = [await placeOf('n1', 'setInterval(() => 0, 1000)'), await placeOf('n2', 'for (;;);')]
  expect(await checkIdle({places}, 3_000)).toMatchObject({result: 'wrong', detail: 'n2 did not rest within 3.0 s'})
})
