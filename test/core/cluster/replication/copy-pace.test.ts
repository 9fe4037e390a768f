/** Copies are paced while clients are active, run freely when they are not, and never starve. */
import {expect, test} from 'vitest'
import {SYNC_WINDOW_BYTES} from '../../../../src/constants.ts'
import {SideQueues} from '../../../../src/core/cluster/peer/side-queues.ts'
import {
  ACTIVE_MS,
  CopyPace,
  PACED_SHARE,
  PACED_WINDOW_BYTES,
  REST_MS_MAX,
} from '../../../../src/core/cluster/replication/copy-pace.ts'

class FakeLink {
  readonly sideQueues = new SideQueues()
  unackedBytes = 0
  position = 0
  acked = 0

  isAcked(position: number): boolean {
    return position <= this.acked
  }
}

/** The share of a second that slices of this length get, with timers of whole ms. */
function shareOf(sliceMs: number, hasClients: boolean): number {
  const [pace, link] = [new CopyPace(), new FakeLink()]
  let [now, workedMs, requests] = [0, 0, 0]
  while (now < 1_000) {
    const began = now
    if (pace.mayWork(hasClients ? ++requests : 0, now)) {
      pace.sent(link, 1)
      now += sliceMs
      workedMs += sliceMs
    }
    now += Math.ceil(pace.worked(began, now))
  }
  return workedMs / now
}

test.each([0.05, 0.3, 2])('slices of %f ms get their share with clients, and all the time without', (sliceMs) => {
  expect(shareOf(sliceMs, true)).toBeCloseTo(PACED_SHARE, 2)
  expect(shareOf(sliceMs, false)).toBeCloseTo(1)
})

test('a rest has a limit, however long the slice took', () => {
  const pace = new CopyPace()
  pace.mayWork(1, 0)
  pace.sent(new FakeLink(), 1)
  expect(pace.worked(0, 500)).toBe(REST_MS_MAX)
  expect([pace.mayWork(2, 500), pace.mayWork(3, 500 + REST_MS_MAX)]).toEqual([false, true])
})

test('slices and the window grow when the clients have stopped', () => {
  const [pace, link] = [new CopyPace(), new FakeLink()]
  pace.mayWork(1, 0)
  link.position = 1
  link.unackedBytes = PACED_WINDOW_BYTES
  pace.sent(link, PACED_WINDOW_BYTES)
  expect([pace.hasRoom(link), pace.scale(200)]).toEqual([false, 200])
  pace.mayWork(1, ACTIVE_MS)
  expect(pace.hasRoom(link)).toBe(true)
  expect(pace.scale(200)).toBeGreaterThan(200)
})

test('a link that live records keep full still carries one window in each round trip', () => {
  const [pace, link] = [new CopyPace(), new FakeLink()]
  link.unackedBytes = 10 * SYNC_WINDOW_BYTES
  pace.mayWork(1, 0)
  for (let round = 0; round < 3; round++) {
    expect(pace.hasRoom(link)).toBe(true)
    link.position++
    pace.sent(link, PACED_WINDOW_BYTES)
    expect(pace.hasRoom(link)).toBe(false)
    link.acked = link.position
  }
})
