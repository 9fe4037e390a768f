/** A pipeline that takes longer than one connection's share of a turn. */
import {describe, expect, it} from 'vitest'
import {connectTo, liveNode, pipeline} from '../live-node.ts'

describe('a long pipeline', () => {
  it('lets another client in before it ends', async () => {
    const node = await liveNode()
    const [client, other] = [await connectTo(node), await connectTo(node)]
    const counted = ['EVAL', "for i = 1, 300000 do end return redis.call('INCR', KEYS[1])", '1', 'n']
    const replies = pipeline(
      client,
      Array.from({length: 200}, () => counted),
    )
    let seen = '$-1\r\n'
    while (seen === '$-1\r\n') seen = await other.call('GET', 'n')
    expect(Number(seen.split('\r\n')[1])).toBeLessThan(200)
    expect((await replies).at(-1)).toBe(':200\r\n')
  })

  it('appears in SLOWLOG only with requests that were sent, wherever it is put off and cut', async () => {
    const node = await liveNode({standalonePort: 0})
    const client = await connectTo(node.standalone!.port)
    await client.call('CONFIG', 'SET', 'slowlog-log-slower-than', '0', 'slowlog-max-len', '1000')
    // While the client is blocked, several reads of its socket gather. Each ends inside a request.
    const long = ['ZADD', 'scores', ...Array.from({length: 1200}, (_, i) => [i, `member:${i}`]).flat()]
    const work = Array.from({length: 20}, (_, i) => [...long, ...Array.from({length: 2 * i}, () => 1)])
    for (let round = 0; round < 5; round++) await pipeline(client, [['BLPOP', 'none', '0.03'], ...work])
    const log = await client.call('SLOWLOG', 'GET', '-1')
    const names = Array.from(log.matchAll(/\*6\r\n(?::\d+\r\n){3}\*\d+\r\n\$\d+\r\n(.*)\r\n/g), (match) =>
      match[1]!.toUpperCase(),
    )
    expect(names.length).toBe(Number(/^\*(\d+)/.exec(log)![1]))
    expect(names).toContain('ZADD')
    expect(names.filter((name) => !['CONFIG', 'BLPOP', 'ZADD'].includes(name))).toEqual([])
  })
})
