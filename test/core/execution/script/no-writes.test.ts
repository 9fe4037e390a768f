/** A script or function with the flag no-writes counts as a read. */
import {expect, test} from 'vitest'
import {DONE, PARKED} from '../../../../src/core/execution/context.ts'
import {TestEngine} from '../../support.ts'

const LIBRARY = `#!lua name=lib
redis.register_function{function_name='reads', callback=function() return 1 end, flags={'no-writes'}}
redis.register_function('writes', function() return 1 end)`

/** The same call by EVAL, EVALSHA and FCALL. */
function callsOf(node: TestEngine, isRead: boolean): string[][] {
  const source = `#!lua${isRead ? ' flags=no-writes' : ''}\nreturn 1`
  node.run('FUNCTION', 'LOAD', LIBRARY)
  return [
    ['EVAL', source, '0'],
    ['EVALSHA', node.run('SCRIPT', 'LOAD', source) as string, '0'],
    ['FCALL', isRead ? 'READS' : 'writes', '0'],
  ]
}

test.each([true, false])('CLIENT PAUSE WRITE lets it run, alone and in a transaction: %s', (isRead) => {
  const node = new TestEngine()
  const calls = callsOf(node, isRead)
  node.run('CLIENT', 'PAUSE', 1000, 'WRITE')
  for (const call of calls) {
    const client = node.connect()
    client.run('MULTI')
    client.run(...call)
    const verdicts = [node.connect().send(...call).verdict, client.send('EXEC').verdict]
    expect(verdicts).toEqual(isRead ? [DONE, DONE] : [PARKED, PARKED])
  }
})
