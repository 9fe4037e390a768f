/** The spread database is swapped while a pipeline through the proxy waits for a master that has died. */
import {expect, test} from 'vitest'
import {keyOfBucket} from '../../../src/protocol/migration.ts'
import {runScenario} from '../../../src/verify/sim/scenario.ts'
import {Route} from './scenarios/route.ts'
import {SPREAD} from './scenarios/spread.scenario.ts'
import {SERVED_MS} from './scenarios/words.ts'
import {SimProxy} from './sim-proxy.ts'

test('each write runs once and in its order, in one of the two databases, and none gets an error', () => {
  const {violations} = runScenario({
    name: 'SWAPDB and a kill',
    options: SPREAD,
    *script(stage) {
      const route = new Route(stage, 0)
      const keys = stage.sim.bucketsInPlay.map(keyOfBucket).filter((key) => !/^\{\d\d?\}/.test(key))
      const client = new SimProxy(stage).client('PING')
      const admin = route.connect(route.entry, 1)
      yield stage.until('the client has a node', () => client.replies.splice(0).length > 0)
      stage.lose(route.master, 'kill')
      client.send(...[...keys, ...keys].map((key) => `INCR ${key}`))
      yield stage.wait(20)
      yield* admin.call('SWAPDB 0 1', 'OK')
      yield stage.must('the client has its replies', () => client.replies.length === 2 * keys.length, SERVED_MS)
      expect(client.replies.splice(0)).toEqual([...keys.map(() => 1), ...keys.map(() => 2)])
      client.send(['MGET', ...keys], 'SELECT 1', ['MGET', ...keys], 'SWAPDB 0 1')
      yield stage.must('the client has read both databases', () => client.replies.length === 4, SERVED_MS)
      const [ordinary, , spread] = client.replies as (string | null)[][]
      expect(keys.map((_, i) => Number(ordinary![i]) + Number(spread![i]))).toEqual(keys.map(() => 2))
      expect([ordinary!.includes('2'), spread!.includes('2')]).toEqual([true, true])
    },
  })
  expect(violations).toEqual([])
})
