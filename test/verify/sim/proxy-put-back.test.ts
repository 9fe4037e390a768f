/** An element is popped for a client of the proxy that has just disconnected, and that client may not push. */
import {crc32} from 'node:zlib'
import {expect, test} from 'vitest'
import {runScenario} from '../../../src/verify/sim/scenario.ts'
import {encode} from '../../../src/verify/sim/sim-client.ts'
import {OPTIONS} from './scenarios/batches.scenario.ts'
import {Route, SETTLE_MS} from './scenarios/route.ts'
import {Line} from './scenarios/sender.ts'
import {SimProxy} from './sim-proxy.ts'

test.each(['+blpop', '+@all'])(
  'a popped element goes back once through any node, for a user with %s and full memory',
  (rules) => {
    const {violations} = runScenario({
      name: 'a put-back that is refused',
      options: OPTIONS,
      *script(stage) {
        const route = yield* Route.open(stage, [`ACL SETUSER worker on nopass ~* +select ${rules}`])
        const proxy = new SimProxy(stage)
        const {eviction} = stage.node(route.master).engine
        const workers = stage.sim.ids.map(() => proxy.client('AUTH worker any', `SELECT ${route.database}`))
        for (const worker of workers) {
          worker.send('BLPOP q 0')
          yield stage.wait(SETTLE_MS)
          worker.session.closed()
          route.client.send('RPUSH q job')
          yield stage.until('the element is popped', () => stage.node(route.master).engine.blocking.count === 0)
          eviction.maxBytes = 1
          yield stage.wait(SETTLE_MS)
          eviction.maxBytes = 0
          yield* route.client.call('LPOP q 9', ['job'])
        }
        expect(proxy.counts.putBacks).toBe(workers.length)
      },
    })
    expect(violations).toEqual([])
  },
)

test('a client can have only its own last pop pushed back, and only once', () => {
  const {violations} = runScenario({
    name: 'a made-up put-back',
    options: OPTIONS,
    *script(stage) {
      const route = yield* Route.open(stage)
      const line = new Line(route.node(route.entry), route.database)
      const [own, checksum] = ['a'.repeat(16), String(crc32('*2\r\n$1\r\nq\r\n$3\r\njob\r\n'))]
      line.write(Buffer.concat([encode(['KVBATCH', 'ATTACH', own, '', 'default', '0']), encode(['BLPOP', 'q', '0'])]))
      yield stage.wait(SETTLE_MS)
      yield* route.client.call('RPUSH q job', 1)
      yield stage.wait(SETTLE_MS)
      line.replies.length = 0
      for (const args of [
        ['b'.repeat(16), checksum],
        [own, '1'],
        [own, checksum],
        [own, checksum],
      ])
        line.write(encode(['KVBATCH', 'PUTBACK', ...args]))
      yield stage.wait(SETTLE_MS)
      expect(line.replies.map((reply) => reply === 'OK')).toEqual([false, false, true, false])
      yield* route.client.call('LPOP q 9', ['job'])
    },
  })
  expect(violations).toEqual([])
})
