/** A request of many MB arrives intact, though its buffer is outgrown and its bytes move in pieces. */
import {expect, test} from 'vitest'
import {SHARED_READ_BYTES} from '../../src/constants.ts'
import {COMPLETE, NEED_MORE, RequestDecoder} from '../../src/resp/request-decoder.ts'
import {copyRequest} from '../../src/resp/request.ts'
import {encode} from '../core/support.ts'

const MB = 1024 * 1024
const valueOf = (bytes: number, i: number): Buffer => Buffer.alloc(bytes, `${i} is no power of two.`)

test.each([
  ['one argument', [3, 34 * MB, 2, 3]],
  ['an argument that ends just behind a move', [2 * MB + 70_000]],
  ['many arguments', Array<number>(3_000).fill(1_500)],
])('%s', (_, sizes) => {
  const args = sizes.map(valueOf)
  const bytes = encode(args)
  const decoder = new RequestDecoder()
  let result = NEED_MORE
  for (let at = 0; at < bytes.length; at += SHARED_READ_BYTES)
    result = decoder.next(bytes, at, Math.min(bytes.length, at + SHARED_READ_BYTES))
  expect(result).toBe(COMPLETE)
  const {buf, off, len, argc} = copyRequest(decoder.request)
  expect([argc, buf.buffer === decoder.request.buf.buffer]).toEqual([args.length, true])
  expect(args.findIndex((arg, i) => !arg.equals(buf.subarray(off[i], off[i]! + len[i]!)))).toBe(-1)
})
