/** The final check that every bucket accepts writes must not blame the cluster for the tester's own slowness. */
import {setTimeout as sleep} from 'node:timers/promises'
import {afterEach, expect, onTestFinished, test, vi} from 'vitest'
import {deadlineOf} from '../../../src/verify/chaos/run/ending.ts'
import {writeAll} from '../../../src/verify/chaos/run/writable-buckets.ts'
import {BAR, FOO, closeAll, pair} from '../../client/library.ts'

/** One write at a time would need this long for each key, and so 20 s for all of them. */
const REPLY_MS = 20
const TIMEOUT_MS = 8_000

afterEach(closeAll)

test('after a connection breaks under most of the writes, the rest are not sent one at a time', async () => {
  const {a, script} = await pair()
  script.b = (_, socket) => {
    script.b = () => sleep(REPLY_MS, '+OK\r\n')
    socket.removeAllListeners('data').destroy()
    return undefined
  }
  script.a = () => sleep(REPLY_MS, '+OK\r\n')
  const keys = [BAR, ...Array.from({length: 1_500}, (_, i) => `{${FOO}}${i}`)]
  expect(
    await writeAll({addresses: () => [a.address], access: undefined}, keys, deadlineOf({}, TIMEOUT_MS)),
  ).toHaveLength(0)
})

test('the time in which a process was stalled does not count against the deadline', () => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const stalls = {periods: [], totalMs: 500}
  const isLate = deadlineOf({stalls}, 1_000)
  stalls.totalMs += 2_000
  vi.advanceTimersByTime(3_000)
  expect(isLate()).toBe(false)
  vi.advanceTimersByTime(1)
  expect(isLate()).toBe(true)
})
