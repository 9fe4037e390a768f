/** kv gives the recorded replies of Redis Stack, byte for byte. */
import {expect, test} from 'vitest'
import {FOOT_BYTES} from '../../../src/rdb/payload.ts'
import {TestEngine, type Client} from '../../core/support.ts'
import {casesOf} from './answers.ts'
import {HALF_MERGED, REORDERED} from './server-bugs.ts'

function clientOf(proto: 2 | 3, pieceBytes?: number): Client {
  const subject = new TestEngine()
  const client = subject.connectTo(0)
  client.session.proto = proto
  if (pieceBytes) subject.engine.keyspace.types.documents.pieceBytes = pieceBytes
  return client
}

/** Redis gives the two paths of a JSON.GET in a random order. This is the reply with the other order. */
function swapped([name, , first, second, ...more]: readonly string[], reply: string): string {
  if (name !== 'JSON.GET' || second === undefined || more.length > 0 || first === second) return reply
  const [open, middle] = [reply.indexOf('{') + 1, reply.lastIndexOf(`,${JSON.stringify(second)}:`)]
  return `${reply.slice(0, open)}${reply.slice(middle + 1, -3)},${reply.slice(open, middle)}}\r\n`
}

const sorted = (text: string): string => text.split('').sort().join('')

test.each([
  [2, 2000],
  [3, 2000],
  [2, 7],
] as const)('JSON in RESP%i, with pieces of %i bytes', (proto, pieceBytes) => {
  const client = clientOf(proto, pieceBytes)
  const differing = new Set<number>()
  for (const [i, answers] of casesOf('json').entries()) {
    client.run('DEL', 'k', 'none')
    for (const {request, [`resp${proto}` as const]: wanted} of answers) {
      const got = client.raw(...request).toString('latin1')
      if (got === wanted || swapped(request, got) === wanted) continue
      differing.add(i)
      if (HALF_MERGED.has(i)) break
      const compared = REORDERED.has(i) ? sorted : String
      expect(compared(got), `case ${i}: ${request.join(' ')}`).toBe(compared(wanted))
    }
  }
  expect(differing).toEqual(new Set([...REORDERED, ...HALF_MERGED]))
})

test.each([2, 3] as const)('Bloom filters in RESP%i, with the same false positives', (proto) => {
  const client = clientOf(proto)
  for (const answers of casesOf('bloom')) {
    client.run('DEL', 'b')
    expect(answers.map(({request}) => client.raw(...request).toString('latin1'))).toEqual(
      answers.map((one) => one[`resp${proto}`]),
    )
  }
})

test.each([2, 3] as const)('one request of each kind in RESP%i, with the same payloads', (proto) => {
  const client = clientOf(proto)
  for (const {request, [`resp${proto}` as const]: wanted} of casesOf('examples')[0]!) {
    if (/^(FT\.|COMMAND)/.test(request[0]!)) continue
    // A payload ends with its server's version, and kv explains a bad path in its own words.
    const end = request[0] === 'DUMP' ? -FOOT_BYTES - 2 : /^-Error occurred at position \d+/.exec(wanted)?.[0].length
    expect(
      client
        .raw(...request)
        .toString('latin1')
        .slice(0, end),
      request.join(' '),
    ).toBe(wanted.slice(0, end))
  }
})
