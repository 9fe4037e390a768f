/** The parts of a tunnel without sockets; test/e2e/tunnel.test.ts has it between nodes. */
import {setImmediate as nextTurn} from 'node:timers/promises'
import {expect, test} from 'vitest'
import {ReplySplitter} from '../../src/tunnel/reply-splitter.ts'
import {Tunnel, TUNNEL_SILENCE_MS, TUNNEL_WINDOW_BYTES, type Line} from '../../src/tunnel/tunnel.ts'
import {NODE_LOOP} from '../../src/node/runtime/event-loop.ts'
import {runSeed, seededRandom} from '../support/random.ts'
import {TUNNEL_HEARTBEAT_MS} from '../../src/tunnel/limits.ts'
import {BUSY_MS_MAX} from '../../src/constants.ts'
import type {Stream} from '../../src/tunnel/stream.ts'

const REPLIES = [
  ...['+OK\r\n', '-ERR *3 -1\r\n', ':-12\r\n', '$-1\r\n', '*-1\r\n', '*0\r\n', '_\r\n', '$0\r\n\r\n', ',1.5\r\n'],
  ...['$12\r\n&3\r\n*2\r\n$9\r\n\r\n', '%1\r\n+a\r\n~2\r\n#t\r\n*1\r\n=5\r\ntxt:x\r\n', '&2\r\n\x03\n\r\n'],
]

test('replies are passed on whole and counted, however they are cut', () => {
  const random = seededRandom(runSeed())
  const left = Array.from({length: 5_000}, () => random.pick(REPLIES))
  const bytes = Buffer.from(left.join(''))
  const take = (got: Buffer, count: number, isNote: boolean): void => {
    const wanted = left.splice(0, count)
    expect([String(got), isNote]).toEqual([wanted.join(''), wanted.some((reply) => reply.startsWith('&'))])
  }
  const splitter = new ReplySplitter({
    replies: (all, from, to, count) => take(all.subarray(from, to), count, false),
    longReply: (pieces) => take(Buffer.concat(pieces), 1, false),
    note: (note) => take(note, 1, true),
  })
  for (let at = 0; at < bytes.length;) {
    const end = Math.min(bytes.length, at + 1 + random.below(random.pick([2, 60])))
    splitter.receive(bytes, at, end)
    at = end
  }
  expect(left).toEqual([])
})

test('a large send keeps to the window, and a small one behind it does not wait for its end', async () => {
  const underWay: Buffer[] = []
  const got = new Map<string, number>()
  const near = new Tunnel(NODE_LOOP, {send: (packet) => underWay.push(packet), destroy: () => undefined})
  const far = new Tunnel(
    NODE_LOOP,
    {send: (packet) => near.receive(packet), destroy: () => undefined},
    (stream, name) => {
      stream.reader = {data: (_, from, to) => got.set(name, (got.get(name) ?? 0) + to - from), closed: () => undefined}
    },
  )
  for (const [name, length] of Object.entries({large: 8 * TUNNEL_WINDOW_BYTES, small: 5})) {
    const stream = near.open(name)
    stream.reader = {data: () => undefined, closed: () => undefined}
    stream.send(Buffer.alloc(length))
    await nextTurn()
  }
  expect(Buffer.concat(underWay).length).toBeLessThan(1.1 * TUNNEL_WINDOW_BYTES)
  for (; !got.has('small'); await nextTurn()) far.receive(underWay.shift()!)
  expect(got.get('large')).toBeLessThan(2 * TUNNEL_WINDOW_BYTES)
  for (; underWay.length > 0; await nextTurn()) far.receive(underWay.shift()!)
  expect(Object.fromEntries(got)).toEqual({large: 8 * TUNNEL_WINDOW_BYTES, small: 5})
})

test('a tunnel waits longer for a busy peer, but not for ever', () => {
  const tunnel = new Tunnel(NODE_LOOP, {send: () => undefined, destroy: () => undefined})
  for (let ms = 0; ms < BUSY_MS_MAX + TUNNEL_SILENCE_MS; ms += TUNNEL_HEARTBEAT_MS) tunnel.beat(true)
  expect(tunnel.isOpen).toBe(true)
  tunnel.beat(true)
  expect(tunnel.isOpen).toBe(false)
})

test.each<[string, (tunnel: Tunnel) => void]>([
  ['silence', (tunnel) => Array.from({length: TUNNEL_SILENCE_MS / TUNNEL_HEARTBEAT_MS + 1}, () => tunnel.beat())],
  ['a cut frame', (tunnel) => tunnel.receive(Buffer.from([1, 0, 0, 0, 2, 9, 0, 0, 1]))],
  ['a frame of no type', (tunnel) => tunnel.receive(Buffer.alloc(8))],
])('%s ends a tunnel and its streams', (_, harm) => {
  const ended: string[] = []
  const tunnel = new Tunnel(NODE_LOOP, {send: () => undefined, destroy: () => ended.push('line')})
  tunnel.open('').reader = {data: () => undefined, closed: () => ended.push('stream')}
  harm(tunnel)
  expect(ended).toEqual(['line', 'stream'])
})

test('over a line that cuts anywhere, a paused stream waits alone, and its end follows its bytes', async () => {
  const random = seededRandom(runSeed())
  const lineTo = (end: () => Tunnel): Line => ({
    send: (packet) => {
      for (let at = 0, size; at < packet.length; at += size) {
        const shared = Buffer.from(packet.subarray(at, at + 1 + random.below(20)))
        end().receiveBytes(shared, (size = shared.length))
        shared.fill(0)
      }
    },
    destroy: () => undefined,
  })
  const got: string[] = []
  const accepted: Stream[] = []
  const near: Tunnel = new Tunnel(
    NODE_LOOP,
    lineTo(() => far),
  )
  const far: Tunnel = new Tunnel(
    NODE_LOOP,
    lineTo(() => near),
    (stream) => {
      if (accepted.push(stream) === 1) stream.pause()
      const data = (bytes: Buffer, from: number, to: number): number => got.push(bytes.toString('latin1', from, to))
      stream.reader = {data, ended: () => got.push('end'), closed: () => got.push('closed')}
    },
  )
  const streams = Object.entries({paused: near.open(''), other: near.open('')})
  await nextTurn()
  for (const [name, stream] of streams) {
    stream.send(Buffer.from(name))
    stream.halfClose()
  }
  await nextTurn()
  expect(got).toEqual(['other', 'end'])
  accepted[0]!.resume()
  await nextTurn()
  expect(got).toEqual(['other', 'end', 'paused', 'end'])
})
