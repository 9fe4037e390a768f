/** Queues on the engine, with the checker, while many replies are lost. */
import {expect, test} from 'vitest'
import {Prng} from '../../../src/base/prng.ts'
import {OnlineChecker} from '../../../src/verify/checker/online-checker.ts'
import {Schedule} from '../../../src/verify/sim/world/schedule.ts'
import {Workload} from '../../../src/verify/workload/workload.ts'
import {TestEngine} from '../../core/support.ts'
import type {Finish, Reply, Request} from '../../../src/verify/workload/types.ts'

const MINUTE_MS = 60_000

class Trial {
  readonly engine = new TestEngine()
  readonly checker = new OnlineChecker()
  readonly workload: Workload
  /** The keys that clients have used. */
  readonly asked = new Set<string>()
  readonly #schedule = new Schedule()
  readonly #random: Prng

  constructor(seed: number) {
    const schedule = this.#schedule
    const now = (): number => schedule.now
    const clock = {now, wallMs: now, after: schedule.after.bind(schedule)}
    const shape = {keys: {queue: 5}, pace: 100, ttlSlackMs: () => 0, choice: 'even'} as const
    this.#random = new Prng(seed)
    this.workload = new Workload(clock, this.#random, () => ({send: this.#send.bind(this)}), this.checker, shape)
    this.workload.start(10)
  }

  run(ms: number): void {
    this.#schedule.run(this.#schedule.now + ms, () => true)
  }

  #send(key: string, requests: readonly Request[], then: Finish): void {
    this.asked.add(key)
    // A request that is this slow arrives after hundreds of queues were retired.
    const delayMs = this.#random.below(2_000) === 0 ? MINUTE_MS / 2 : this.#random.below(20)
    this.#schedule.after(delayMs, () => {
      // Nothing blocks in a transaction.
      for (const request of [['MULTI'], ...requests]) this.engine.run(...request)
      const replies = this.engine.run('EXEC') as Reply[]
      if (this.#random.below(5) === 0) then('unknown', [])
      else then('ok', replies)
    })
  }
}

test('neither the checker nor the database grows with the number of lost replies', () => {
  const trial = new Trial(1)
  const most = (): number[] => {
    const sizes = Array.from({length: 20}, () => {
      trial.run(MINUTE_MS / 10)
      return [trial.checker.held, trial.workload.stored.length]
    })
    return [0, 1].map((i) => Math.max(...sizes.map((size) => size[i]!)))
  }
  const early = most()
  most()
  const late = most()
  expect(late[0]).toBeLessThan(1.5 * early[0]!)
  expect(late[1]).toBeLessThan(1.5 * early[1]!)
  expect(trial.engine.run('DBSIZE')).toBeLessThanOrEqual(trial.workload.stored.length)
  trial.checker.finish()
  expect(trial.checker.findings).toEqual([])
})

test('the loss of a retired queue is found before the queue is deleted', () => {
  const trial = new Trial(2)
  trial.run(MINUTE_MS)
  const longest = (trial.engine.run('KEYS', '{queue:0}*') as string[])
    .filter((key) => !key.includes('-c'))
    .sort((a, b) => Number(trial.engine.run('LLEN', b)) - Number(trial.engine.run('LLEN', a)))[0]!
  trial.engine.run('DEL', longest)
  trial.run(2 * MINUTE_MS)
  expect(trial.workload.stored.map(({key}) => key)).not.toContain(longest)
  expect(trial.checker.findings.map(({key}) => key)).toEqual([longest])
})

test('clients leave every retired queue for its successor, and delete it in the end', () => {
  const trial = new Trial(3)
  trial.run(MINUTE_MS / 10)
  const early = new Set(trial.asked)
  trial.run(2 * MINUTE_MS)
  trial.asked.clear()
  trial.run(MINUTE_MS / 10)
  expect(trial.asked.size).toBeGreaterThan(0)
  expect([...trial.asked].filter((key) => early.has(key))).toEqual([])
  expect([...early].filter((key) => trial.engine.run('EXISTS', key) !== 0)).toEqual([])
})
