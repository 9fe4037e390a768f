/** Which fault comes when. */
import {describe, expect, test} from 'vitest'
import {Prng} from '../../../src/base/prng.ts'
import {Nemesis} from '../../../src/verify/chaos/run/nemesis.ts'
import {Schedule} from '../../../src/verify/sim/world/schedule.ts'
import type {Driver, FaultKind} from '../../../src/verify/chaos/driver.ts'

describe('the nemesis', () => {
  /** `fails`: a kind that does not work the first time. */
  const strike = async (
    forbidden: readonly FaultKind[],
    ms: number,
    fails = '',
    how: object = {error: 'it did not'},
  ): Promise<FaultKind[]> => {
    const schedule = new Schedule()
    const fired: FaultKind[] = []
    const driver = {
      inject: async (kind: FaultKind) => {
        if (forbidden.includes(kind)) return null
        fired.push(kind)
        const isBad = kind === fails && fired.filter((other) => other === kind).length === 1
        return {kind, places: ['n1'], beganMs: 0, endedMs: 0, note: '', error: '', ...(isBad && how)}
      },
    } as unknown as Driver
    const now = (): number => schedule.now
    const clock = {now, wallMs: now, after: (after: number, run: () => void) => schedule.after(after, run)}
    const kinds: FaultKind[] = ['kill', 'pause', 'move', 'slow']
    const nemesis = new Nemesis({
      driver,
      kinds,
      clock,
      random: new Prng(1),
      everyMs: 1_000,
      untilMs: ms,
      event: () => undefined,
    })
    nemesis.start()
    for (let at = 0; at <= ms; at += 100) {
      schedule.run(at, () => true)
      // Injections are promises.
      await new Promise((resolve) => setImmediate(resolve))
    }
    await nemesis.stop()
    return fired
  }

  test('lets each kind come once before any comes again', async () => {
    const fired = await strike([], 20_000)
    expect(fired.length).toBeGreaterThan(10)
    expect(new Set(fired.slice(0, 4)).size).toBe(4)
    expect(new Set(fired.slice(4, 8)).size).toBe(4)
  })

  test('goes on with others while the budget does not allow one', async () => {
    const fired = await strike(['kill'], 20_000)
    expect(new Set(fired)).toEqual(new Set(['pause', 'move', 'slow']))
  })

  test.each([
    ['failed', {error: 'it did not'}],
    ['fell into a stall', {isInStall: true}],
  ])('repeats a fault that %s, before all others', async (_, how) => {
    const fired = await strike([], 20_000, 'move', how)
    const first = fired.indexOf('move')
    expect(fired[first + 1]).toBe('move')
    expect(new Set(fired.slice(0, 5)).size).toBe(4)
  })

  test('does not let others come again before the cluster is calm enough for the last one, nor wait for ever', async () => {
    expect(await strike(['slow'], 15_000)).toEqual(['kill', 'pause', 'move'])
    expect((await strike(['slow'], 90_000)).length).toBeGreaterThan(30)
  })

  test('hurries when kinds are missing and time is short', async () => {
    expect(new Set(await strike([], 5_000)).size).toBe(4)
  })
})
