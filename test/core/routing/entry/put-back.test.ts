/** The reply to a blocking pop, turned into the request that undoes it. */
import {expect, test} from 'vitest'
import {putBackOf, putBackRequest} from '../../../../src/core/routing/entry/put-back.ts'
import {TestEngine, request} from '../../support.ts'

const LIST = ['RPUSH k a \r\n c', 'LRANGE k 0 -1'] as const
const SORTED_SET = ['ZADD k -inf a 0.1 \r\n 1e30 c', 'ZRANGE k 0 -1 WITHSCORES'] as const

test.each([
  ['BLPOP none k 0', ...LIST],
  ['BRPOP k 0', ...LIST],
  ['BLMPOP 0 2 none k left COUNT 2', ...LIST],
  ['BLMPOP 0 1 k RIGHT COUNT 9', ...LIST],
  ['BZPOPMIN k 0', ...SORTED_SET],
  ['BZPOPMAX k 0', ...SORTED_SET],
  ['BZMPOP 0 1 k MAX COUNT 2', ...SORTED_SET],
])('%s is undone in both protocols', (pop, fill, read) => {
  for (const proto of [2, 3] as const) {
    const node = new TestEngine()
    const words = pop.replace('none', '{k}none').split(' ')
    node.run(...fill.split(' '))
    const before = node.run(...read.split(' '))
    const sent = request(...words)
    const name = putBackOf(node.engine.table.find(sent)!, sent)!
    const reply = node.connect(proto).raw(...words)
    expect(node.run(...read.split(' '))).not.toEqual(before)
    node.run(...putBackRequest(name, reply)!)
    expect(node.run(...read.split(' '))).toEqual(before)
  }
})

test.each(['*-1\r\n', '_\r\n', '-UNBLOCKED client unblocked\r\n'])('%j holds nothing to put back', (reply) => {
  expect(putBackRequest('LPUSH', Buffer.from(reply))).toBeNull()
})
