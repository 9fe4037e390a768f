/** A large argument is forwarded from where it was read, and can be sent again. */
import {expect, test} from 'vitest'
import {Unanswered} from '../../../../src/core/routing/outgoing/unanswered.ts'
import {OWN_REQUEST_BYTES} from '../../../../src/resp/request.ts'
import {encode, request} from '../../support.ts'
import type {Stream} from '../../../../src/tunnel/stream.ts'

const LARGE = Buffer.alloc(OWN_REQUEST_BYTES + 1, 'large')
const SET = ['SET', 'a', LARGE, 'EX', 5]

function sent(unanswered: Unanswered): Buffer[] {
  const pieces: Buffer[] = []
  const send = (bytes: Buffer, from: number, to: number): number => pieces.push(Buffer.from(bytes.subarray(from, to)))
  unanswered.sendRest({send, give: (given: Buffer[]) => pieces.push(...given)} as unknown as Stream)
  return pieces
}

const isSame = (pieces: Buffer[], expected: Buffer[]): boolean => Buffer.concat(pieces).equals(Buffer.concat(expected))

test('a large argument is not copied, fills the window, and keeps its place when the requests before it are answered', () => {
  const unanswered = new Unanswered()
  const get = ['GET', 'k'.repeat(200)]
  const set = request(...SET)
  unanswered.add(request(...get))
  unanswered.add(set)
  const pieces = sent(unanswered)
  expect(isSame(pieces, [encode(get), encode(SET)])).toBe(true)
  expect(pieces.some(({buffer}) => buffer === set.buf.buffer)).toBe(true)
  expect(isSame(sent(unanswered), [])).toBe(true)
  unanswered.drop(1)
  unanswered.sentCount = 0
  expect([unanswered.isFull, isSame(sent(unanswered), [encode(SET)])]).toEqual([true, true])
  unanswered.drop(1)
  expect(unanswered.isFull).toBe(false)
})
