/** A write over several buckets has the same effect when the follower does it bucket by bucket. */
import {readFileSync} from 'node:fs'
import {gunzipSync} from 'node:zlib'
import {expect, test} from 'vitest'
import {crossingWrite, takesSeveralKeys} from '../../../src/tools/migrate/follower/crossing-writes.ts'
import {TestEngine, type Plain} from '../../core/support.ts'
import {isTemporaryKey} from '../../../src/base/receipt-key.ts'
import {markName} from '../../../src/protocol/migration.ts'
import type {Reply} from '../../../src/client/protocol/reply.ts'

const FILE = new URL('../../compat/answers/redis-8.12.json.gz', import.meta.url)
const ROUNDS = JSON.parse(gunzipSync(readFileSync(FILE)).toString()) as {steps: [request: string][]}[]
const READS = ['LRANGE l# 0 -1', 'ZRANGE z# 0 -1 WITHSCORES', 'SPEXPIRETIME s# MEMBERS 7 a b c d e 1 2', 'BLESS GET s#']

const replyOf = (plain: Plain): Reply =>
  Array.isArray(plain)
    ? plain.map(replyOf)
    : typeof plain === 'string'
      ? Buffer.from(plain, 'latin1')
      : (plain as Reply)

test('the moves between lists, sets and sorted sets', async () => {
  for (const {steps} of ROUNDS) {
    const [old, kv] = [new TestEngine(), new TestEngine()]
    const source = old.connectTo(1)
    for (const [line] of steps.filter(([request]) => !request.startsWith('x'))) {
      const words = line.split(' ')
      const before = old.engine.effects.changes
      source.run(...words)
      if (old.engine.effects.changes === before) continue
      const args = words.map((word) => Buffer.from(word))
      const write = takesSeveralKeys(words[0]!)
        ? crossingWrite(words[0]!, args, {unique: 'u', isAtLevel10: true})
        : null
      const commands =
        write === null
          ? [args]
          : Array.isArray(write)
            ? write
            : await write.write((reads) => Promise.resolve(reads.map((read) => replyOf(kv.run(...read)))))
      const rest = write === null || Array.isArray(write) ? [] : (write.rest?.() ?? [])
      for (const command of [...commands, ...rest]) expect(kv.client.raw(...command).toString(), line).not.toMatch(/^-/)
      const content = (run: (...words: string[]) => Plain): Plain[] =>
        READS.flatMap((read) => ['1', '2', '3'].map((n) => run(...read.replace('#', n).split(' '))))
      expect(
        content((...all) => kv.run(...all)),
        line,
      ).toEqual(content((...all) => source.run(...all)))
    }
  }
})

test('a transaction just after the cutover does not take a mark for its own temporary key', () => {
  const mark = Buffer.from(markName('{7}'))
  expect(isTemporaryKey(mark, 0, mark.length)).toBe(false)
})
