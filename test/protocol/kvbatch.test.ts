/** The texts and the header of KVBATCH, and the pool of retry sessions. */
import {expect, test} from 'vitest'
import {BATCH_HEADER_BYTES, BatchHeader} from '../../src/protocol/batch-header.ts'
import {handBackText, helloText, parseHandBack, parseHello, runRequest} from '../../src/protocol/kvbatch.ts'
import {RetrySessions} from '../../src/protocol/retry-sessions.ts'
import {isOutside} from '../../src/record/receipt.ts'

const NAME = '0123456789abcdef'
const SESSION = new RetrySessions(NAME, 'outside').borrow().id

test('HELLO is read as it was written, and an unknown state allows no batches', () => {
  const hello = {state: 'passing', stamp: 17, onUnknownOutcome: 'close'} as const
  expect(parseHello(helloText(hello))).toEqual(hello)
  expect(parseHello('on 3 error and more')).toEqual({state: 'on', stamp: 3, onUnknownOutcome: 'error'})
  for (const text of ['OK', '', 'later x y'])
    expect(parseHello(text)).toEqual({state: 'off', stamp: 0, onUnknownOutcome: 'error'})
})

test('a hand-back is read as it was written, but only for its own session', () => {
  const handBack = {reason: 'unserved', stamp: 9, tag: 4, rephrased: Buffer.from('*1\r\n$1\r\nx\r\n')} as const
  const text = handBackText(SESSION, handBack)
  expect(text).not.toMatch(/[\r\n]/)
  expect(parseHandBack(SESSION, text)).toEqual(handBack)
  expect(parseHandBack('x'.repeat(SESSION.length), text)).toBeNull()
  for (const own of ['KVAGAIN', 'KVAGAIN back 1 0', 'ERR no']) expect(parseHandBack(SESSION, own)).toBeNull()
})

test('a reason that a later version adds leaves the batch in doubt', () => {
  const text = handBackText(SESSION, {reason: 'back', stamp: 1, tag: 0}).replace('back', 'novel')
  expect(parseHandBack(SESSION, text)?.reason).toBe('lost')
})

test('RUN carries every field of the header', () => {
  const fields = {session: SESSION, batch: 7, attempt: 3, stamp: 2 ** 40, tag: 5, database: 2, first: 1, end: 9}
  const header = Object.assign(new BatchHeader(), fields, {writeEnd: 8, spentEnd: 2, waitedMs: 70, isRecalled: true})
  header.mayRunOnceMore = true
  const request = runRequest(header)
  const read = new BatchHeader()
  expect(read.read(request, request.length - BATCH_HEADER_BYTES - 2, BATCH_HEADER_BYTES)).toBe(true)
  expect(read).toEqual(header)
})

test('a retry session is lent again when all its buckets are back, with the next batch number', () => {
  const sessions = new RetrySessions(NAME, 'outside')
  const first = sessions.borrow()
  first.buckets++
  first.attempt++
  sessions.giveBack(first)
  expect(sessions.borrow().id).not.toBe(first.id)
  sessions.giveBack(first)
  expect(sessions.borrow()).toEqual({id: first.id, batch: 2, attempt: 1, buckets: 1})
})

test('a session whose batch numbers are used up is not lent again', () => {
  const sessions = new RetrySessions(NAME, 'outside')
  const worn = Object.assign(sessions.borrow(), {batch: 2 ** 30})
  sessions.giveBack(worn)
  expect(sessions.borrow().id).not.toBe(worn.id)
})

test('an id tells whether its sender is a node', () => {
  expect([isOutside(SESSION), isOutside(new RetrySessions(NAME, 'node').borrow().id)]).toEqual([true, false])
})
