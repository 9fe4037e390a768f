/**
 * A process that hangs at its start or at its end does not hold the tester up, and one that cannot start again counts
 * as a crash.
 *
 * @module-tag release
 */
import {expect, onTestFinished, test} from 'vitest'
import {ProcessPlace, type StartProblem} from '../../../../src/verify/chaos/drivers/place.ts'
import {Processes, type Running} from '../../../../src/verify/chaos/drivers/processes.ts'
import {tempDir} from '../../../support/temp.ts'

/** Says "up", if it does, and cannot be stopped by SIGTERM. */
class StubbornPlace extends ProcessPlace {
  says = 'up'
  failsAtStart = false

  protected override launch(): Running {
    const source = `process.on('SIGTERM', () => {}); setInterval(() => {}, 1000); console.log('${this.says}')`
    const args = ['-e', this.failsAtStart ? 'process.exit(1)' : source]
    return this.processes.start({name: this.name, command: process.execPath, args})
  }

  protected override async ready(running: Running): Promise<StartProblem | null> {
    const isUp = await running.line((line) => line === 'up' || undefined)
    return isUp ? null : this.endedEarly(running)
  }
}

async function placeWith(patienceMs: number, crashes: string[] = [], isSpare = false): Promise<StubbornPlace> {
  const folder = tempDir('place').path
  const processes = new Processes(folder)
  onTestFinished(() => processes.end())
  await processes.begin()
  const own = {name: 'n1', role: 'data', isSpare, port: 1, folder, patienceMs} as const
  return new StubbornPlace({...own, now: () => performance.now(), crashed: (text) => crashes.push(text)}, processes)
}

test('a process that never gets ready is ended, and its start fails', async () => {
  const place = await placeWith(500)
  place.says = 'nothing'
  await expect(place.start(() => [])).rejects.toThrow(/^n1: was not ready after 0\.5 s; see .*n1\.log$/)
  expect(place).toMatchObject({state: 'down', pid: null})
})

test('a process that never stops is told of', async () => {
  const place = await placeWith(5_000)
  await place.start(() => [])
  await expect(place.stop()).rejects.toThrow(/^n1: had not stopped after 5 s; see .*n1\.log$/)
})

test('a failed restart is a crash, and a failed first start is not', async () => {
  const crashes: string[] = []
  const place = await placeWith(30_000, crashes)
  place.failsAtStart = true
  await expect(place.start(() => [])).rejects.toThrow('exit code 1')
  place.failsAtStart = false
  await place.start(() => [])
  await place.kill()
  expect(crashes).toEqual([])
  place.failsAtStart = true
  await expect(place.start(() => [])).rejects.toThrow('exit code 1')
  expect(crashes).toEqual([expect.stringMatching(/^n1 could not start: .*exit code 1.*n1\.log$/)])
})

test('a failed start of a joining node is a crash, unless the tester killed it', async () => {
  const crashes: string[] = []
  const place = await placeWith(30_000, crashes, true)
  place.says = 'nothing'
  await Promise.all([expect(place.start(() => [])).rejects.toThrow('ended before'), place.kill()])
  expect(crashes).toEqual([])
  place.failsAtStart = true
  await expect(place.start(() => [])).rejects.toThrow('exit code 1')
  expect(crashes).toHaveLength(1)
})
