/** DEBUG, LATENCY GRAPH, FUNCTION and MODULE: what test suites of Redis and its clients use. */
import {describe, expect, it} from 'vitest'
import {PARKED, Stage, WAITING} from '../../server-support.ts'

describe('DEBUG', () => {
  it('SLEEP holds data commands and its own answer, not the loop', () => {
    const stage = new Stage()
    const [sleeper, client] = [stage.connect(), stage.connect()]
    expect(sleeper.send('DEBUG', 'SLEEP', '0.2')).toBe(WAITING)
    expect(client.call('PING')).toBe('PONG')
    expect(client.send('GET', 'k')).toBe(PARKED)
    stage.pass(100)
    expect([sleeper.replies(), client.replies()]).toEqual([[], []])
    stage.pass(100)
    expect([sleeper.replies(), client.replies()]).toEqual([['OK'], [null]])
    expect(sleeper.call('DEBUG', 'SLEEP', '-1')).toBe('-ERR value is not a valid float')
  })

  it('SLEEP ends when a clock was set back, too', () => {
    const stage = new Stage()
    const sleeper = stage.connect()
    sleeper.send('DEBUG', 'SLEEP', '0.2')
    stage.pass(-3_600_000)
    stage.pass(100)
    expect(sleeper.replies()).toEqual([])
    stage.pass(100)
    expect(sleeper.replies()).toEqual(['OK'])
  })

  it('SLEEP is a slow command and a latency event, in a transaction too, where it is answered at once', () => {
    const stage = new Stage()
    const client = stage.connect()
    client.call('CONFIG', 'SET', 'latency-monitor-threshold', '100')
    client.call('MULTI')
    client.call('DEBUG', 'SLEEP', '0.2')
    expect(client.call('EXEC')).toEqual(['OK'])
    expect(client.call('SLOWLOG', 'GET')).toEqual([
      [0, expect.any(Number), 200_000, ['DEBUG', 'SLEEP', '0.2'], client.session.address, ''],
    ])
    expect(client.call('LATENCY', 'HISTORY', 'command')).toEqual([[expect.any(Number), 200]])
    stage.now += 61_000
    client.send('DEBUG', 'SLEEP', '0.5')
    stage.pass(500)
    client.replies()
    const graph = String(client.call('LATENCY', 'GRAPH', 'command')).split('\n')
    expect(graph[0]).toBe('command - high 500 ms, low 200 ms (all time high 500 ms)')
    expect(graph.slice(2)).toEqual([' #', ' |', ' |', '#|', '', '10', 'ms', ''])
    expect(client.call('LATENCY', 'GRAPH', 'nosuch')).toBe("-ERR No samples available for event 'nosuch'")
  })

  it('DIGEST-VALUE is equal for equal values, however they are kept', () => {
    const client = new Stage().connect()
    client.call('HSET', 'm', 'a', '1', 'b', '2')
    client.call('CONFIG', 'SET', 'hash-max-listpack-entries', '0')
    client.call('HSET', 'n', 'b', '2', 'a', '1')
    client.call('SET', 's', 'v')
    const [m, n, s, none] = client.call('DEBUG', 'DIGEST-VALUE', 'm', 'n', 's', 'none') as string[]
    expect(m).toMatch(/^[0-9a-f]{40}$/)
    expect([m === n, m === s, none]).toEqual([true, false, '0'.repeat(40)])
    client.call('HSET', 'n', 'a', '2')
    expect(client.call('DEBUG', 'DIGEST-VALUE', 'n')).not.toEqual([m])
  })

  it('OBJECT tells when a key was used last', () => {
    const stage = new Stage()
    const client = stage.connect()
    client.call('SET', 'k', 'v')
    stage.now += 3000
    const {clock} = stage.engine.keyspace.usage
    expect(client.call('DEBUG', 'OBJECT', 'k')).toContain(` lru:${clock} lru_seconds_idle:3 `)
    expect(client.call('DEBUG', 'OBJECT', 'none')).toBe('-ERR no such key')
  })

  it('PROTOCOL gives each type in both protocols', () => {
    const client = new Stage().connect()
    expect(client.raw('DEBUG', 'PROTOCOL', 'attrib')).toBe('$39\r\nSome real reply following the attribute\r\n')
    expect(client.raw('DEBUG', 'PROTOCOL', 'push')).toBe('-ERR RESP2 is not supported by this command\r\n')
    expect(client.raw('DEBUG', 'PROTOCOL', 'constructor')).toMatch(/^-ERR Wrong protocol type name/)
    client.raw('HELLO', '3')
    const big = '1234567999999999999999999999999999999'
    for (const [type, reply] of [
      [
        'attrib',
        '|1\r\n$14\r\nkey-popularity\r\n*2\r\n$7\r\nkey:123\r\n:90\r\n$39\r\nSome real reply following the attribute',
      ],
      ['bignum', `(${big}`],
      ['double', ',3.141'],
      ['map', '%3\r\n:0\r\n#f\r\n:1\r\n#t\r\n:2\r\n#f'],
      ['set', '~3\r\n:0\r\n:1\r\n:2'],
      ['verbatim', '=29\r\ntxt:This is a verbatim\nstring'],
    ]) {
      expect(client.raw('DEBUG', 'PROTOCOL', type!)).toBe(`${reply}\r\n`)
    }
  })
})

describe('MODULE', () => {
  it('lists those that are built in, and loads no other', () => {
    const client = new Stage().connect()
    expect(client.call('MODULE', 'LIST')).toEqual([
      ['name', 'ReJSON', 'ver', 20819, 'path', '', 'args', []],
      ['name', 'bf', 'ver', 20820, 'path', '', 'args', []],
      ['name', 'search', 'ver', 21032, 'path', '', 'args', []],
    ])
    expect(client.call('MODULE', 'LOAD', 'x')).toContain('kv has no loadable modules')
  })
})
