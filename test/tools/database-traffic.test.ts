import {expect, test} from 'vitest'
import {Traffic} from '../../src/tools/database/traffic.ts'

/** Each line is `client word word ...`, for database 0. A line that begins with `+` has the time of the one before. */
function findingsOf(...lines: string[]): string[] {
  const traffic = new Traffic(0, 16)
  let time = 1_700_000_000
  for (const line of lines) {
    const [client, ...words] = line.replace('+', '').split(' ')
    if (!line.startsWith('+')) time++
    traffic.take(`${time}.000001 [0 ${client}] ${words.map((word) => `"${word}"`).join(' ')}`)
  }
  return traffic.findings.map(({effect, what, count}) => `${effect}: ${what} x${count}`)
}

test.each<[string[], string[]]>([
  [['c GET a', 'c RENAME {t}a {t}b', 'c SCAN 0', 'c GET {0}a', 'c GET {16}a'], []],
  [
    ['c MGET a b', 'c MGET a c', 'c RENAME a b'],
    ['slower: MGET over several buckets x2', 'slower: RENAME over several buckets x1'],
  ],
  [['c GET {3}a'], ["refused: GET of a key that begins with another database's tag x1"]],
  [['c SORT a BY w_*'], ['slower: SORT over several buckets x1']],
  [['c MULTI', 'd SET x 1', 'c SET {t}a 1', 'c SET {t}b 1', 'c EXEC'], []],
  [['c MULTI', 'c SET a 1', 'c SET b 1', 'c EXEC'], ['slower: MULTI over several buckets, beginning with SET x1']],
  [
    ['c WATCH a', 'c GET a', 'c MULTI', 'c SET b 1', 'c EXEC'],
    ['slower: WATCH and MULTI over several buckets, beginning with SET x1'],
  ],
  [['c WATCH a', 'c UNWATCH', 'c MULTI', 'c SET b 1', 'c EXEC'], []],
  [['c MULTI', 'c DBSIZE', 'c EXEC'], ['slower: DBSIZE in a transaction or script x1']],
  [['c MULTI', 'c FT.SEARCH i *', 'c EXEC'], ['slower: FT.SEARCH in a transaction or script x1']],
  [['c MULTI', 'c FLUSHALL', 'c EXEC'], ['slower: FLUSHALL in a transaction or script x1']],
  [['c EVAL x 1 {t}a', '+lua GET {t}b'], []],
  [
    ['c EVALSHA x 1 a', '+lua GET b', '+lua GET c', '+c EVALSHA x 1 a', '+lua GET a'],
    ['slower: EVALSHA over several buckets x1'],
  ],
  [['c EVAL x 2 a b', '+lua GET a', '+lua GET b'], ['slower: EVAL over several buckets x1']],
  [
    ['c KEYS *', 'c FLUSHDB'],
    ['slower: KEYS over all buckets x1', 'slower: FLUSHDB over all buckets x1'],
  ],
  [
    ['c SET a 1', '+c SET b 1', '+c LPUSH q a', '+c LPUSH q b', '+d SET a 1'],
    [
      'reordered: SET right behind a request for another bucket x1',
      'slower: LPUSH right behind a request for another bucket x1',
    ],
  ],
  [['c MOVE a 1', 'c MULTI', 'c COPY a a DB 1', 'c EXEC'], ['refused: MULTI over several databases x1']],
  [['c EVAL x 1 a', '+lua MOVE a 1'], ['refused: EVAL over several databases x1']],
  [['c EVAL x 1 a', '+lua GET a', '+d EVAL x 1 b', '+lua GET b'], []],
  [['lua GET b', 'c EVAL x 1 a', 'lua GET c'], []],
  [['c HELLO 3', '+c SELECT 0', '+c GET a'], []],
  [['c SSUBSCRIBE a b', 'c MULTI', 'c SET a 1', 'c SPUBLISH b m', 'c EXEC'], []],
])('%j', (lines, wanted) => expect(findingsOf(...lines)).toEqual(wanted))

test('the traffic check reads escaped bytes, and skips other databases', () => {
  const traffic = new Traffic(2, 16)
  traffic.take('1.1 [2 [::1]:5] "RENAME" "a\\"\\xff" "b\\n"')
  traffic.take('1.1 [0 [::1]:5] "RENAME" "a" "b"')
  traffic.take('OK')
  expect(traffic.requests).toBe(1)
  expect(traffic.findings).toMatchObject([{keys: ['a"\xff', 'b\n'], client: '[::1]:5'}])
})

test('a script whose keys MONITOR has left out is judged by the keys that it uses', () => {
  const traffic = new Traffic(0, 16)
  traffic.take('1.1 [0 c] "EVAL" "x"... (70000 more bytes) ... (2 more arguments)')
  traffic.take('1.1 [0 lua] "GET" "a"')
  expect(traffic.findings).toEqual([])
  traffic.take('1.1 [0 lua] "GET" "b"')
  expect(traffic.findings).toMatchObject([{what: 'EVAL over several buckets', keys: ['a', 'b']}])
})
