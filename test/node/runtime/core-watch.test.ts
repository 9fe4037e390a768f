import {describe, expect, it} from 'vitest'
import {CoreWatch} from '../../../src/node/runtime/core-watch.ts'

/** A watch that gets one look for each 100 ms, in which the thread was busy and had a core for the given times. */
function watchedThread(): (busyMs: number, cpuMs: number) => boolean {
  const watch = new CoreWatch()
  let times = {now: 5_000, busy: 3_000, cpu: 1_000}
  watch.look(times)
  return (busyMs, cpuMs) => {
    watch.look((times = {now: times.now + 100, busy: times.busy + busyMs, cpu: times.cpu + cpuMs}))
    return watch.isCrowded
  }
}

describe('CoreWatch', () => {
  it('does not call a thread crowded that is idle, or that has a core to itself', () => {
    const pass = watchedThread()
    expect([pass(0, 0), pass(100, 100), pass(100, 92), pass(10, 2)]).toEqual([false, false, false, false])
  })

  it('calls a thread crowded for two seconds after it has waited for a core', () => {
    const pass = watchedThread()
    expect(pass(100, 60)).toBe(true)
    expect(Array.from({length: 25}, () => pass(50, 50)).indexOf(false)).toBe(19)
  })
})
