/**
 * Publish and subscribe on one node: what subscribers are told, and when they are told nothing. The words are compared
 * in test/compat.
 */
import {describe, expect, it} from 'vitest'
import {PUBLISH_BYTES_MAX} from '../../../../src/constants.ts'
import {ROLE_FOREIGN, ROLE_HANDING, ROLE_SERVING} from '../../../../src/core/cluster/replication/roles.ts'
import {keyBucket} from '../../../../src/base/crc16.ts'
import {Stage} from '../../server-support.ts'

const bucketOf = (key: string): number => keyBucket(Buffer.from(key), 0, key.length)

describe('subscriptions', () => {
  it('end with the connection', () => {
    const stage = new Stage()
    const [listener, speaker] = [stage.connect(), stage.connect()]
    listener.call('SUBSCRIBE', 'a')
    listener.call('PSUBSCRIBE', 'a*')
    listener.call('SSUBSCRIBE', 'a')
    expect(speaker.call('PUBLISH', 'a', 'x')).toBe(2)
    stage.disconnect(listener)
    expect(speaker.call('PUBLISH', 'a', 'x')).toBe(0)
    expect(speaker.call('PUBSUB', 'NUMPAT')).toBe(0)
    expect(speaker.call('PUBSUB', 'SHARDCHANNELS')).toEqual([])
  })

  it('are counted by INFO', () => {
    const stage = new Stage()
    const [listener, other] = [stage.connect(), stage.connect()]
    listener.send('SUBSCRIBE', 'a', 'b')
    listener.send('PSUBSCRIBE', 'c*')
    listener.send('SSUBSCRIBE', 'd')
    expect(other.raw('INFO', 'stats')).toMatch(/pubsub_channels:2\r\npubsub_patterns:1\r\npubsubshard_channels:1\r\n/)
  })

  it('let a session of RESP2 say GOODBYE, and nothing but what belongs to them', () => {
    const client = new Stage().connect()
    client.call('SUBSCRIBE', 'a')
    expect(client.call('GET', 'k')).toMatch(/^-ERR Can't execute 'get'/)
    expect(client.call('GOODBYE')).toBe('OK')
  })

  it('take names of any bytes', () => {
    const stage = new Stage()
    const [listener, speaker] = [stage.connect(), stage.connect()]
    const name = Buffer.from([0, 13, 10, 255])
    listener.call('SUBSCRIBE', name)
    expect(speaker.call('PUBLISH', name, name)).toBe(1)
    const text = name.toString('latin1')
    expect(listener.replies()).toEqual([['message', text, text]])
  })
})

describe('PUBLISH', () => {
  it('refuses what is too long for the way to other nodes, and sends it to nobody', () => {
    const stage = new Stage()
    const [listener, speaker] = [stage.connect(), stage.connect()]
    listener.call('SUBSCRIBE', 'a')
    expect(speaker.call('PUBLISH', 'a', Buffer.alloc(PUBLISH_BYTES_MAX))).toMatch(/^-ERR a channel and its message/)
    expect(listener.replies()).toEqual([])
  })

  it('sends nothing for a transaction that was discarded or refused', () => {
    const stage = new Stage()
    const [listener, speaker] = [stage.connect(), stage.connect()]
    listener.call('SUBSCRIBE', 'a')
    for (const end of [['DISCARD'], ['NOSUCH']]) {
      speaker.call('MULTI')
      speaker.call('PUBLISH', 'a', 'x')
      speaker.call(...end)
      speaker.call('EXEC')
    }
    expect(listener.replies()).toEqual([])
  })
})

describe('sharded channels of a bucket', () => {
  it('stay while it is being handed over, and end when it is gone', () => {
    const stage = new Stage()
    const listener = stage.connect()
    listener.send('SSUBSCRIBE', '{s}1', '{s}2')
    listener.send('SUBSCRIBE', 's')
    listener.replies()
    stage.engine.roles.set(bucketOf('s'), ROLE_HANDING, 0)
    stage.engine.roles.set(bucketOf('s'), ROLE_SERVING, 0)
    stage.engine.roles.set(bucketOf('other'), ROLE_FOREIGN, 0)
    expect(listener.replies()).toEqual([])
    stage.engine.roles.set(bucketOf('s'), ROLE_FOREIGN, 0)
    expect(listener.replies()).toEqual([
      ['sunsubscribe', '{s}1', 1],
      ['sunsubscribe', '{s}2', 0],
    ])
    expect(listener.session.subscriptions!.names.map((names) => names.size)).toEqual([1, 0, 0])
  })

  it('are found whoever came and went before', () => {
    const stage = new Stage()
    const [first, second] = [stage.connect(), stage.connect()]
    first.send('SSUBSCRIBE', '{s}1', '{s}2')
    first.send('SSUBSCRIBE', '{t}')
    second.send('SSUBSCRIBE', '{s}1', '{s}2')
    first.send('SUNSUBSCRIBE', '{s}1')
    second.send('SUNSUBSCRIBE', '{s}2')
    second.send('SUNSUBSCRIBE', '{s}1')
    second.send('SSUBSCRIBE', '{s}1')
    for (const client of [first, second]) client.replies()
    stage.engine.roles.set(bucketOf('s'), ROLE_FOREIGN, 0)
    expect(first.replies()).toEqual([['sunsubscribe', '{s}2', 1]])
    expect(second.replies()).toEqual([['sunsubscribe', '{s}1', 0]])
    expect(stage.engine.pubsub.shardChannels.size).toBe(1)
    stage.engine.roles.set(bucketOf('t'), ROLE_FOREIGN, 0)
    expect(first.replies()).toEqual([['sunsubscribe', '{t}', 0]])
  })
})
