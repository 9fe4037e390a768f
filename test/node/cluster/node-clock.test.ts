/** A machine sleeps, or somebody sets its clocks: what the cluster core is told of it. */
import {expect, test} from 'vitest'
import {NodeClock} from '../../../src/node/cluster/node-clock.ts'

/**
 * A machine whose clocks the test moves; `slept` is what the node takes for time that its monotonic clock did not
 * count.
 */
class Machine {
  now = 5_000.25
  wallMs = 1_800_000_000_000
  uptimeMs = 70_000
  hasUptime = true
  /** Ms that pass with each look at the monotonic clock. */
  slowMs = 0
  slept: number[] = []
  readonly clock = new NodeClock((ms) => this.slept.push(Math.round(ms)), {
    monotonic: () => {
      this.#pass(this.slowMs)
      return this.now
    },
    wall: () => Math.floor(this.wallMs),
    uptime: () => (this.hasUptime ? Math.floor(this.uptimeMs / 10) * 10 : null),
  })

  #pass(ms: number): void {
    this.now += ms
    this.wallMs += ms
    this.uptimeMs += ms
  }

  work(ms: number): void {
    for (let i = 0; i < 10; i++) {
      this.#pass(ms / 10)
      this.clock.now()
      this.clock.look()
    }
  }

  sleep(ms: number): void {
    this.wallMs += ms
    this.uptimeMs += ms
  }
}

test('while nothing happens nothing is said, however long that is', () => {
  const machine = new Machine()
  for (let i = 0; i < 1_000; i++) machine.work(33.3)
  expect(machine.slept).toEqual([])
})

test('the first look after a sleep tells of it, once, before it gives the time', () => {
  const machine = new Machine()
  machine.work(100)
  machine.sleep(4_000)
  const before = machine.now
  expect(machine.clock.now()).toBe(before)
  expect(machine.slept).toEqual([4_000])
  machine.work(1_000)
  expect(machine.slept).toEqual([4_000])
})

test('many short sleeps count when they come to something', () => {
  const machine = new Machine()
  machine.hasUptime = false
  for (let i = 0; i < 10; i++) {
    machine.sleep(2)
    machine.work(50)
  }
  expect(machine.slept.reduce((sum, ms) => sum + ms, 0)).toBeGreaterThanOrEqual(15)
})

test('a wall clock that was set forward may have been a sleep, one that was set back was none', () => {
  const machine = new Machine()
  machine.wallMs += 3_600_000
  machine.work(100)
  expect(machine.slept).toEqual([3_600_000])
  machine.wallMs -= 3_600_000
  machine.work(100)
  expect(machine.slept).toEqual([3_600_000])
})

test.each([
  ['by more than the sleep', 9_000],
  ['by less than it', 1_000],
])('a wall clock that is set back in the moment of waking, %s, hides nothing', (_, backMs) => {
  const machine = new Machine()
  machine.sleep(4_000)
  machine.wallMs -= backMs
  machine.clock.now()
  expect(machine.slept).toEqual([4_000])
})

test('a wall clock that is set back by just the sleep hides it until the next tick', () => {
  const machine = new Machine()
  machine.sleep(4_000)
  machine.wallMs -= 4_000
  machine.clock.look()
  expect(machine.slept).toEqual([4_000])
})

test('a process that is held up while it reads its clocks may count too much, never too little', () => {
  const machine = new Machine()
  machine.slowMs = 20
  machine.sleep(4_000)
  machine.clock.now()
  expect(machine.slept).toHaveLength(1)
  expect(machine.slept[0]).toBeGreaterThanOrEqual(4_000)
})
