import {expect, test} from 'vitest'
import {Searcher, failing} from './support.ts'

const SCHEMA = 'SCHEMA t TEXT u TEXT g TAG n NUMERIC'

test('FT.EXPLAIN shows how a query is parsed', () => {
  const s = new Searcher(SCHEMA)
  const query = 'lamp "red desk" -@t:ch* (@g:{a|b} | @n:[(1 inf])'
  const lines = [
    'INTERSECT {',
    ...['  UNION {', '    lamp', '    +lamp(expanded)', '  }'],
    ...['  EXACT {', '    red', '    desk', '  }'],
    ...['  NOT{', '    @t:PREFIX{ch*}', '  }'],
    ...['  UNION {', '    TAG:@g {', '      a', '      b', '    }', '    NUMERIC {1.000000 < @n <= inf}', '  }'],
    '}',
    '',
  ]
  expect(s.line('FT.EXPLAINCLI idx', query, 'DIALECT', 2)).toEqual(lines)
  expect(s.line('FT.EXPLAIN idx', query, 'DIALECT', 2)).toBe(lines.join('\n'))
  expect(s.line('FT.EXPLAIN idx (')).toEqual(failing(/^Syntax error/))
})

test.each(['SEARCH', 'AGGREGATE'])('FT.PROFILE %s has the reply, and the matches of each part', (kind) => {
  const s = new Searcher(SCHEMA)
  for (const n of [1, 2, 3]) s.line(`HSET k${n} n ${n} g ${n === 1 ? 'a' : 'b'}`)
  const query = '@g:{b} @n:[0 2]'
  const children = [
    ['Type', 'TAG', 'Term', 'b', 'Matches', 2],
    ['Type', 'NUMERIC', 'Term', 'NUMERIC {0.000000 <= @n <= 2.000000}', 'Matches', 2],
  ]
  const master = expect.arrayContaining([['Type', 'INTERSECT', 'Matches', 1, 'Child iterators', children]])
  expect(s.line(`FT.PROFILE idx ${kind} LIMITED QUERY`, query)).toEqual([
    s.line(`FT.${kind} idx`, query),
    ['Shards', [master], 'Coordinator', expect.any(Array)],
  ])
})
