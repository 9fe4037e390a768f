import {expect, test, vi} from 'vitest'
import {NODE_LOOP} from '../../src/node/runtime/event-loop.ts'
import {Lane, LaneBatch, LaneRequest} from '../../src/tunnel/lane-batch.ts'
import {TUNNEL_SESSION_BYTES} from '../../src/tunnel/limits.ts'
import {Tunnel} from '../../src/tunnel/tunnel.ts'

const LONG = Buffer.alloc(TUNNEL_SESSION_BYTES + 1)

/** `w2` is a write to bucket 2, and `r2` a read. Even and odd buckets have a master each. */
function send(requests: string): {batch: LaneBatch; even: Lane; odd: Lane; tunnel: Tunnel} {
  const tunnel = new Tunnel(NODE_LOOP, {send: () => undefined, destroy: () => undefined})
  const progressed = (): void => {
    while (batch.nextAnswered !== null) batch.dropNext()
    batch.throttle()
  }
  const laneTo = (bucket: number): Lane => (bucket % 2 === 0 ? even : odd)
  const batch: LaneBatch = new LaneBatch({positions: 'in the batch', laneTo, progressed})
  const [even, odd] = [new Lane(batch, tunnel.open('')), new Lane(batch, tunnel.open(''))]
  for (const one of requests.split(' ')) batch.add(new LaneRequest(LONG, 0, 1, Number(one[1]), one.startsWith('w')))
  batch.send(null)
  return {batch, even, odd, tunnel}
}

test("only a bucket's requests up to its last write leave their order", () => {
  const {even} = send('r0 r2 r4 w1 w0 r2 r0')
  const places = even.requests.map(({position, writeEnd}) => `${position}/${writeEnd}`)
  expect(places.join(' ')).toBe('0/5 4/5 1/0 2/0 5/0 6/0')
})

test.each(['answers', 'is lost'])('a master that is far ahead pauses until the slow one %s', (how) => {
  const {even, odd, tunnel} = send('r0 r1 r1')
  const signal = vi.spyOn(tunnel, 'signal')
  odd.longReply([LONG])
  expect(signal.mock.calls).toEqual([[odd.stream.id, 'pause']])
  if (how === 'answers') even.replies(LONG, 0, 1)
  else even.lose()
  expect(signal.mock.calls.slice(1)).toEqual([[odd.stream.id, 'resume']])
})

test.each([
  ['r0 r1', 2],
  ['r0 w1', 0],
])('a client that is behind with reading %s pauses %i lanes', (requests, count) => {
  const {batch, tunnel} = send(requests)
  const signal = vi.spyOn(tunnel, 'signal')
  batch.throttle(true)
  expect(signal).toHaveBeenCalledTimes(count)
})
