/** CONFIG SET of what takes effect at once, and of what has none because kv has nothing that it is about. */
import {describe, expect, it} from 'vitest'
import {Stage, type Plain} from '../../server-support.ts'

describe('CONFIG', () => {
  it('SET says up to where hashes are packed', () => {
    const client = new Stage().connect()
    const encoding = (): Plain => {
      client.call('DEL', 'm')
      client.call('HSET', 'm', 'a', '1', 'b', 'x'.repeat(11))
      return client.call('OBJECT', 'ENCODING', 'm')
    }
    expect(encoding()).toBe('listpack')
    expect(client.call('CONFIG', 'SET', 'hash-max-ziplist-value', '10')).toBe('OK')
    expect([encoding(), client.call('CONFIG', 'GET', 'hash-max-listpack-value')]).toEqual([
      'hashtable',
      ['hash-max-listpack-value', '10'],
    ])
    expect(client.call('CONFIG', 'SET', 'hash-max-listpack-value', '1gb', 'hash-max-listpack-entries', '1')).toBe('OK')
    expect(encoding()).toBe('hashtable')
    expect(client.call('CONFIG', 'SET', 'hash-max-listpack-entries', '1000000000')).toBe('OK')
    expect(encoding()).toBe('listpack')
    // The length of what is packed is one byte.
    client.call('HSET', 'm', 'c', 'x'.repeat(256))
    expect(client.call('HGET', 'm', 'c')).toBe('x'.repeat(256))
    expect(client.call('CONFIG', 'GET', 'hash-max-listpack-*')).toEqual([
      ...['hash-max-listpack-entries', '512', 'hash-max-listpack-value', '255'],
    ])
  })

  it('SET takes a lease within its limits', () => {
    const client = new Stage().connect()
    expect(client.call('CONFIG', 'GET', 'lease-ms')).toEqual(['lease-ms', '300'])
    for (const ms of ['199', '801', '-300'])
      expect(client.call('CONFIG', 'SET', 'lease-ms', ms)).toMatch(/must be between 200 and 800 inclusive$/)
    for (const ms of ['', '0.5', '300ms'])
      expect(client.call('CONFIG', 'SET', 'lease-ms', ms)).toMatch(/couldn't be parsed into an integer$/)
    expect(client.call('CONFIG', 'SET', 'lease-ms', '800')).toBe('OK')
    expect(client.call('CONFIG', 'GET', 'lease-ms')).toEqual(['lease-ms', '800'])
  })

  it('SET takes any number for the packing of types that kv has not', () => {
    const client = new Stage().connect()
    expect(client.call('CONFIG', 'GET', 'list-max-listpack-size')).toEqual(['list-max-listpack-size', '-2'])
    expect(client.call('CONFIG', 'SET', 'list-max-ziplist-size', '-1')).toBe('OK')
    expect(client.call('CONFIG', 'GET', 'list-max-listpack-size')).toEqual(['list-max-listpack-size', '-1'])
    expect(client.call('CONFIG', 'SET', 'list-max-listpack-size', 'x')).toMatch(/couldn't be parsed into an integer/)
  })

  it("GET hides what is for Redis' tests from patterns", () => {
    const client = new Stage().connect()
    expect(client.call('CONFIG', 'GET', 'key-load-*')).toEqual([])
    expect(client.call('CONFIG', 'GET', 'key-load-delay')).toEqual(['key-load-delay', '0'])
  })

  it('SET of a limit in a transaction evicts nothing that a pause keeps', () => {
    const stage = new Stage()
    const client = stage.connect()
    client.call('SET', 'k', 'v')
    client.call('CONFIG', 'SET', 'maxmemory-policy', 'allkeys-lru')
    client.call('MULTI')
    client.call('CONFIG', 'SET', 'maxmemory', '1')
    client.call('CLIENT', 'PAUSE', '1000', 'WRITE')
    expect(client.call('EXEC')).toEqual(['OK', 'OK'])
    stage.engine.work(10_000)
    expect(client.call('DBSIZE')).toBe(1)
    client.call('CLIENT', 'UNPAUSE')
    stage.engine.work(10_000)
    expect(client.call('DBSIZE')).toBe(0)
  })
})
