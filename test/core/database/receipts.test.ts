/** A request that is sent twice under one number happens once. */
import {expect, test} from 'vitest'
import {Stage} from '../server-support.ts'

/** The last reply to these lines, in a new session of the same client. */
function attempt(stage: Stage, request: number | null, lines: readonly string[], isWatchLost = false): unknown {
  const client = stage.connect()
  client.session.database = 0
  client.session.attempt = request === null ? null : {client: 'c', request, waitedMs: 0, isWatchLost, isRecalled: false}
  return lines.map((line) => client.call(...line.split(' '))).at(-1)
}

const TRANSACTION = ['MULTI', 'BLPOP q 0', 'EXEC']

test.each([[['BLPOP q 0']], [['LPOP q']], [["EVAL return(redis.call('lpop','q')) 0"]], [TRANSACTION]])(
  '%j',
  (lines) => {
    const stage = new Stage()
    attempt(stage, null, ['RPUSH q a b c'])
    const reply = attempt(stage, 1, lines)
    // Not even a master that takes no writes may say that it was not done.
    stage.engine.minReplicas = 1
    expect(attempt(stage, 1, lines)).toEqual(reply)
    stage.engine.minReplicas = 0
    expect(attempt(stage, 2, lines)).not.toEqual(reply)
    expect(attempt(stage, null, ['MULTI', 'LLEN q', 'DBSIZE', 'EXEC'])).toEqual([1, 1])
  },
)

test('a transaction whose watches are lost has its reply if it was done, and else fails', () => {
  const stage = new Stage()
  const lines = ['MULTI', 'INCR n', 'EXEC']
  expect(attempt(stage, 1, lines)).toEqual([1])
  expect(attempt(stage, 1, lines, true)).toEqual([1])
  expect(attempt(stage, 2, lines, true)).toBeNull()
})

test.each(['allkeys-random', 'volatile-ttl'] as const)('neither FLUSHDB nor %s takes a fresh receipt', (policy) => {
  const stage = new Stage()
  attempt(stage, null, ['SET n 5'])
  attempt(stage, 1, ['INCR n'])
  attempt(stage, null, ['FLUSHDB'])
  Object.assign(stage.engine.eviction, {policy, maxBytes: 1})
  stage.engine.eviction.makeRoom()
  expect(attempt(stage, 1, ['INCR n'])).toBe(6)
})
