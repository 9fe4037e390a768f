/** Indexes beside the rest of the server: databases, expiry, memory, users, scripts and cursors. */
import {describe, expect, test} from 'vitest'
import {tagBucket} from '../../../../src/base/database-tag.ts'
import {SEARCH_CURSORS_MAX} from '../../../../src/constants.ts'
import {roomFields} from '../../../../src/core/commands/cluster/cluster-room.ts'
import {Searcher, failing} from './support.ts'
import type {Plain} from '../../support.ts'

function filled(count: number, definition: string | null = 'SCHEMA t TEXT n NUMERIC'): Searcher {
  const s = new Searcher(definition ?? undefined)
  for (let i = 0; i < count; i++) s.line(`HSET k${i} n ${i} t`, `all a${i} b${i} c${i} d${i}`)
  s.subject.settle()
  return s
}

test('an index belongs to its database, follows SWAPDB, and goes with FLUSHDB', () => {
  const s = filled(2)
  const other = s.subject.connectTo(1)
  other.run('HSET', 'foreign', 't', 'all')
  expect([s.keys('all'), other.run('FT._LIST'), s.subject.run('FT._LIST')]).toEqual([['k0', 'k1'], [], []])
  s.line('SWAPDB 0 1')
  expect(s.keys('all')).toEqual({error: 'idx: no such index'})
  expect(other.run('FT.SEARCH', 'idx', 'all', 'LIMIT', 0, 0)).toEqual([2])
  other.run('FLUSHDB')
  expect([other.run('FT._LIST'), s.engine.keyspace.watcher]).toEqual([[], null])
})

test('aliases, FT.ALTER and DD', () => {
  const s = filled(2, 'PREFIX 1 k SCHEMA t TEXT')
  s.line('HSET other t all')
  expect(
    ['FT.ALIASADD a idx', 'FT.ALIASADD a idx', 'FT.ALIASDEL idx', 'FT.CREATE a SCHEMA t TEXT'].map((line) =>
      s.line(line),
    ),
  ).toEqual(['OK', {error: 'Alias already exists'}, {error: 'Alias does not exist'}, {error: 'Index already exists'}])
  expect(s.line('FT.ALTER a SCHEMA ADD n NUMERIC')).toBe('OK')
  expect(s.line('FT.SEARCH a @n>0 NOCONTENT')).toEqual([1, 'k1'])
  s.line('FT.CREATE second SCHEMA t TEXT')
  expect([s.line('FT.ALIASUPDATE a second'), s.line('FT.DROPINDEX idx DD')]).toEqual(['OK', 'OK'])
  expect(s.line('FT.SEARCH a all NOCONTENT')).toEqual([1, 'other'])
})

test('an expired key is not found but deleted, and an expired field no longer counts', () => {
  const s = filled(3)
  s.line('PEXPIRE k0 10')
  s.line('HPEXPIRE k1 10 FIELDS 1 t')
  expect(s.keys('all')).toHaveLength(3)
  s.subject.sleep(10)
  expect([s.keys('all'), s.line('FT.SEARCH idx -all'), s.line('DBSIZE')]).toEqual([['k2'], [1, 'k1', ['n', '1']], 2])
})

test('a transaction and a script find their own writes', () => {
  const s = filled(1)
  for (const line of ['MULTI', 'HSET k0 t new', 'FT.SEARCH idx new NOCONTENT']) s.line(line)
  expect(s.line('EXEC')).toEqual([0, [1, 'k0']])
  expect(s.line('EVAL', "redis.call('DEL', 'k0') return redis.call('FT.SEARCH', 'idx', '*')", 0)).toEqual([0])
})

test('a query begins again if its documents are flushed or were too large to copy', () => {
  const s = filled(500)
  s.line('HSET k0 large', 'x'.repeat(5_000_000))
  for (const [change, wanted] of [
    [() => s.line('HSET k0 t other'), [499, 'k1', ['n', '1']]],
    [() => s.engine.effects.clear(tagBucket(0)), [0]],
  ] as const) {
    const changes = [change]
    expect(s.interleaved('FT.SEARCH idx all RETURN 1 n LIMIT 0 1'.split(' '), () => changes.pop()?.())).toEqual(wanted)
  }
})

describe('during a long build', () => {
  const KEYS = 6_000

  /** Lets some time pass without background work, and then gives the reply. */
  function slowly(s: Searcher, line: string, ms = 3_900): Plain {
    const {reply} = s.client.send(...line.split(' '))
    for (let i = 0; i < 1_000; i++) s.engine.parking.work(1_000)
    s.subject.sleep(ms)
    s.engine.parking.work(1_000)
    s.subject.settle()
    return reply ?? s.client.answer()
  }

  const countIn = (info: Plain): Plain | undefined => (info as Plain[])[(info as Plain[]).indexOf('num_docs') + 1]

  test('a search waits as long as a client would, because libraries take an error for an empty result', () => {
    const s = filled(KEYS, null)
    s.line('FT.CREATE idx SCHEMA t TEXT')
    expect(slowly(s, 'FT.SEARCH idx all LIMIT 0 0')).toEqual([KEYS])
  })

  test('a search that would wait longer says how far the build is', () => {
    const s = filled(KEYS, null)
    s.line('FT.CREATE idx SCHEMA t TEXT')
    expect(slowly(s, 'FT.SEARCH idx all', 4_000)).toEqual({
      error: expect.stringMatching(/^TRYAGAIN The index idx is being built, and is \d+ % done/),
    })
  })

  test('FT.INFO shows the progress of a new index', () => {
    const s = filled(KEYS, null)
    s.line('FT.CREATE idx SCHEMA t TEXT')
    expect(countIn(slowly(s, 'FT.INFO idx'))).toBeLessThan(KEYS)
  })

  test('FT.INFO never counts too few after FT.ALTER or a restart, because LangChain numbers its keys by that', () => {
    const s = filled(KEYS, null)
    s.line('FT.CREATE idx SCHEMA t TEXT')
    s.engine.search.noteStarting()
    expect(countIn(slowly(s, 'FT.INFO idx'))).toBe(KEYS)
    s.line('FT.ALTER idx SCHEMA ADD n NUMERIC')
    expect(countIn(slowly(s, 'FT.INFO idx'))).toBe(KEYS)
  })
})

describe('memory', () => {
  test('eviction gains the index memory of a key at once, so it evicts only what it must', () => {
    const s = filled(2_000)
    const {index} = s.engine.search.indexes.all[0]!
    s.line(
      `CONFIG SET maxmemory-policy allkeys-random maxmemory ${s.engine.keyspace.memory.usedBytes - (index.bytes >> 2)}`,
    )
    s.subject.settle()
    expect(s.line('DBSIZE')).toSatisfy((keys: number) => keys > 1_500 && keys < 1_700)
    expect(s.info('num_docs')).toBe(s.line('DBSIZE'))
  })

  test('an index that does not fit says so, and a drop during its build frees all of it', () => {
    const s = filled(3_000, null)
    const {memory} = s.engine.keyspace
    const before = memory.usedBytes
    s.line(`CONFIG SET maxmemory ${before + 1_000}`)
    s.line('FT.CREATE idx SCHEMA t TEXT')
    s.subject.settle()
    expect(s.keys('all')).toEqual(failing(/^OOM The index idx does not fit/))
    expect([s.info('indexing'), s.info('Index Errors')]).toEqual([1, expect.arrayContaining(['OOM failure'])])
    expect(roomFields(s.engine)).toMatchObject({
      unbuiltIndexes: [{name: 'idx', lacksRoom: true}],
    })
    expect(memory.usedBytes).toBeLessThan(1.11 * before)
    expect([s.line('FT.DROPINDEX idx'), memory.usedBytes, s.line('DBSIZE')]).toEqual(['OK', before, 3_000])
  })

  test('a paused build takes no buckets, and a restarted node may go further above its limit', () => {
    const s = filled(1_000, null)
    s.line(`CONFIG SET maxmemory ${s.engine.keyspace.memory.usedBytes + 1_000}`)
    s.line('FT.CREATE idx SCHEMA t TEXT')
    s.subject.settle()
    expect(s.engine.search.isReady).toBe(false)
    s.engine.search.noteStarting()
    s.subject.advance(100)
    expect([s.engine.search.isReady, s.info('num_docs')]).toEqual([true, 1_000])
  })

  test('updates leave few dead rows, without any background work', () => {
    const s = filled(300)
    for (let i = 0; i < 10_000; i++) s.line(`HSET k${(i * i) % 293} n ${i}`)
    const {segments} = s.engine.search.indexes.all[0]!.index
    expect(segments.reduce((sum, segment) => sum + (segment?.rowCount ?? 0), 0)).toBeLessThan(2_500)
  })
})

test.each([
  ['~doc:*', true],
  ['%R~d*', true],
  ['~d?c:*', true],
  ['~doc:1*', false],
  ['%W~doc:*', false],
  ['~doc:', false],
  ['~*:', false],
])('a user with %s may search the prefix doc: %s', (rule, may) => {
  const s = new Searcher('PREFIX 1 doc: SCHEMA t TAG')
  s.line(`ACL SETUSER u on >p +@search ${rule}`)
  s.line('AUTH u p')
  for (const line of [
    'FT.SEARCH idx *',
    'FT.AGGREGATE idx *',
    'FT.INFO idx',
    'FT.TAGVALS idx t',
    'FT.SYNDUMP idx',
    'FT.EXPLAINCLI idx *',
    'FT.PROFILE idx SEARCH QUERY *',
  ])
    expect(s.line(line)).toEqual(may ? expect.any(Array) : failing(/^NOPERM/))
  expect(s.line('FT._LIST')).toEqual(may ? ['idx'] : [])
  expect(s.line('FT.CREATE all SCHEMA t TAG')).toEqual(failing(/^NOPERM/))
  expect(s.line('FT.DROPINDEX idx DD')).toEqual(may && rule.startsWith('~') ? 'OK' : failing(/^NOPERM/))
})

test("a cursor is its user's, and abandoned cursors have a limit and expire", () => {
  const s = filled(3)
  const open = (): Plain => s.line('FT.AGGREGATE idx * SORTBY 1 @n WITHCURSOR COUNT 1')
  const [first, id] = open() as [Plain, number]
  const other = s.subject.connectTo(0)
  s.line('ACL SETUSER u on >p +@all ~*')
  other.run('AUTH', 'u', 'p')
  expect(other.run('FT.CURSOR', 'READ', 'idx', id)).toEqual(failing(/^Cursor not found/))
  expect([first, s.line(`FT.CURSOR READ idx ${id} COUNT 5`)]).toEqual([
    [3, ['n', '0']],
    [[3, ['n', '1'], ['n', '2']], 0],
  ])
  for (let i = 0; i < SEARCH_CURSORS_MAX; i++) open()
  expect(open()).toEqual(failing(/^Too many cursors/))
  s.subject.advance(301_000)
  expect([s.engine.search.cursors.count(), s.engine.search.cursors.bytes]).toEqual([0, 0])
})

test('a prefix over many words ends at its timeout', () => {
  const s = filled(3_000)
  expect(s.keys('a*', 'TIMEOUT', 1)).toEqual(failing(/^Timeout limit was reached/))
  expect(s.keys('a*')).toHaveLength(3_000)
})

test('FILTER decides after each write whether a key is in the index', () => {
  const s = new Searcher()
  const filter = 'startswith(@__key, "p") && @age < @limit && !exists(@gone)'
  expect(s.line('FT.CREATE idx FILTER', filter, ...'SCHEMA age NUMERIC limit NUMERIC'.split(' '))).toBe('OK')
  for (const line of ['p1 age 9 limit 18', 'p2 age 20 limit 18', 'p3 limit 18', 'q age 9 limit 18'])
    s.line(`HSET ${line}`)
  expect(s.keys('*')).toEqual(['p1'])
  for (const line of ['p1 gone 1', 'p2 age 2']) s.line(`HSET ${line}`)
  expect([s.keys('*'), s.info('hash_indexing_failures')]).toEqual([['p2'], 0])
  expect(s.info('index_definition')).toContain(filter)
  expect([s.line('FT.DROPINDEX idx DD'), s.line('DBSIZE')]).toEqual(['OK', 3])
})

test('FILTER of a JSON index uses the fields of its schema', () => {
  const s = new Searcher('ON JSON FILTER case(exists(@n),@n>1,1) SCHEMA $.n AS n NUMERIC')
  for (const [i, text] of ['{"n":1}', '{"n":2}', '{}'].entries()) s.line(`JSON.SET k${i} $`, text)
  expect(s.keys('*')).toEqual(['k1', 'k2'])
  expect(s.line('FT.CREATE x ON JSON FILTER @m SCHEMA $.n AS n NUMERIC')).toEqual(failing(/not in the schema/))
})

test('ACL rules may name what only Redis has', () => {
  expect(new Searcher().line('ACL SETUSER u +@timeseries +ft.config|get -@cms')).toBe('OK')
})

test('a cursor reads a result beyond the limit of one reply, while keys change', () => {
  const s = new Searcher('SCHEMA n NUMERIC')
  const image = Buffer.alloc(2 ** 20)
  const keys = Array.from({length: 150}, (_, n) => `k${1000 + n}`)
  for (const key of keys.toReversed()) s.line(`HSET ${key} n 1 image`, image)
  const seen: Plain[] = []
  for (let line = 'FT.AGGREGATE idx * LOAD 2 __key image FILTER @__key!="k1020" WITHCURSOR'; ;) {
    const [[, ...rows], id] = s.line(line) as [Plain[][], number]
    seen.push(...rows.map((row) => row[1]!))
    expect(s.engine.search.cursors.bytes).toBeLessThan(20 * 2 ** 20)
    if (id === 0) break
    s.line(`HSET k1000 n ${seen.length}`)
    line = `FT.CURSOR READ idx ${id}`
  }
  expect(seen).toEqual(keys.toSpliced(20, 1))
})
