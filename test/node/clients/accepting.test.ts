/** Many clients connect at once, as after a failover, while the node serves others. */
import {setImmediate as nextPoll} from 'node:timers/promises'
import {afterEach, expect, test, vi} from 'vitest'
import {ACCEPT_MS_MAX, Turn} from '../../../src/node/clients/turn.ts'
import {encodeCommand} from '../../support/raw-connection.ts'
import {connectTo, liveNode} from '../live-node.ts'

afterEach(() => void vi.restoreAllMocks())

test('a new client does not wait a turn for each one that connected before it', async () => {
  const node = await liveNode()
  const ping = async (connection: Awaited<ReturnType<typeof connectTo>>): Promise<void> => {
    connection.write(encodeCommand(['PING']))
    expect(String(await connection.reply())).toBe('+PONG\r\n')
  }
  const old = await connectTo(node)
  await ping(old)
  // The speed of the machine must not end a turn.
  vi.spyOn(performance, 'now').mockReturnValue(performance.now())
  let waiting = 100
  const newcomers = Array.from({length: waiting}, () =>
    connectTo(node)
      .then(ping)
      .finally(() => waiting--),
  )
  let turns = 0
  for (; waiting > 0; turns++) await ping(old)
  await Promise.all(newcomers)
  expect(turns).toBeLessThan(10)
})

test('a flood of connections holds up replies and peers only for a moment', async () => {
  let now = 0
  vi.spyOn(performance, 'now').mockImplementation(() => now)
  const ends: number[] = []
  const turn = new Turn({onEnd: () => ends.push(now), beforeSend: () => undefined})
  for (; now < 3 * ACCEPT_MS_MAX; now++) {
    turn.accepted()
    turn.endSoon()
    await nextPoll()
  }
  expect(ends).toEqual([ACCEPT_MS_MAX, 2 * ACCEPT_MS_MAX + 1])
  await nextPoll()
  expect(ends).toHaveLength(3)
})
