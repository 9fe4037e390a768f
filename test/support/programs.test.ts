/** What becomes of tests whose programs are missing. */
import {afterEach, expect, test, vi} from 'vitest'
import {LeftOut, NEEDS} from './runner/left-out.ts'
import {hasProgram} from './programs.ts'
import type {TestModule} from 'vitest/node'

afterEach(() => {
  vi.unstubAllEnvs()
  vi.restoreAllMocks()
})

test('a program is there or not; where nothing may be left out it must be', () => {
  vi.stubEnv('KV_TESTS_ALL', '')
  expect([hasProgram('node'), hasProgram('no-such-program')]).toEqual([true, false])
  vi.stubEnv('KV_TESTS_ALL', '1')
  expect(hasProgram('node')).toBe(true)
  expect(() => hasProgram('no-such-program')).toThrow('no-such-program is not installed, and KV_TESTS_ALL is set')
})

test('the end of a run names what is missing, and the packages that have it', () => {
  const said: string[] = []
  vi.spyOn(console, 'log').mockImplementation((line: string) => void said.push(line))
  const ended = (...notes: readonly string[]): void => {
    const skipped = notes.map((note) => ({result: () => ({state: 'skipped', note})}))
    new LeftOut().onTestRunEnd([{children: {allTests: () => skipped}} as unknown as TestModule])
  }
  ended('left out for a reason of its own')
  expect(said).toEqual([])
  ended(`${NEEDS}redis-cli, tmux`, `${NEEDS}tmux`)
  expect(said).toEqual([
    '\n2 tests were left out: they need redis-cli, tmux. All else was run.',
    'To have them, too (Debian, Ubuntu): apt-get install redis-tools tmux',
  ])
})
