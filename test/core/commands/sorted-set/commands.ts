/** Random commands on sorted sets that the engine and plain.ts both understand. */
import * as fc from 'fast-check'

// All in one bucket, so that they can be combined.
const key = fc.constantFrom('{t}a', '{t}b', '{t}c')
const member = fc.constantFrom('m0', 'm1', 'm2', 'm3', '', 'M'.repeat(70))
const score = fc.constantFrom('0', '1', '-3', '2.5', '300', '70000', '5000000000', '0.125')
const limit = fc.constantFrom('-inf', 'inf', '0', '(1', '50', '(50', '300', '-3')
const index = fc.constantFrom('0', '1', '-1', '5', '-7', '100', '-150', '1000')
const count = fc.constantFrom('0', '1', '3', '100', '1000')
const aggregate = fc.constantFrom('SUM', 'MIN', 'MAX')
const pairs = fc.array(fc.tuple(score, member), {minLength: 1, maxLength: 4}).map((list) => list.flat())
const range = fc.tuple(fc.integer({min: 0, max: 700}), fc.integer({min: 1, max: 700}))

/** So many members that the set becomes large and its tree splits; deleting them makes blocks join again. */
const manyPairs = fc
  .tuple(range, fc.constantFrom(1, -1, 0, 37))
  .map(([[from, size], by]) =>
    Array.from({length: size}, (_, i) => [String(((from + i) * by) % 499), `g${from + i}`]).flat(),
  )
const manyNames = range.map(([from, size]) => Array.from({length: size}, (_, i) => `g${from + i}`))

function words(name: string, ...parts: (fc.Arbitrary<string> | fc.Arbitrary<string[]>)[]): fc.Arbitrary<string[]> {
  return fc.tuple(...(parts as fc.Arbitrary<string | string[]>[])).map((list) => [name, ...list.flat()])
}

const two = fc.constant('2')
const how = aggregate.map((word) => ['AGGREGATE', word])
const scored = fc.constant('WITHSCORES')

const writes = fc.oneof(
  words('zadd', key, pairs),
  words('zadd', key, manyPairs),
  words('zincrby', key, fc.constantFrom('1', '-2', '0.5'), member),
  words('zrem', key, fc.array(member, {minLength: 1, maxLength: 3})),
  words('zrem', key, manyNames),
  words('zremrangebyrank', key, index, index),
  words('zremrangebyscore', key, limit, limit),
  words('zpopmin', key, count),
  words('zpopmax', key, count),
)

const reads = fc.oneof(
  words('zscore', key, member),
  words('zcard', key),
  words('zrank', key, member),
  words('zrevrank', key, member),
  words('zcount', key, limit, limit),
  words('zrange', key, index, index, scored),
  words('zrevrange', key, index, index, scored),
  words('zrangebyscore', key, limit, limit, fc.constant('LIMIT'), fc.constantFrom('0', '2', '300'), count, scored),
  words('zrevrangebyscore', key, limit, limit, scored),
)

const combinations = fc.oneof(
  words('zrangestore', key, key, index, index),
  words('zunion', two, key, key, how, scored),
  words('zinter', two, key, key, how, scored),
  words('zdiff', two, key, key, scored),
  words('zintercard', two, key, key),
  words('zunionstore', key, two, key, key, how),
  words('zinterstore', key, two, key, key, how),
  words('zdiffstore', key, two, key, key),
)

const keys = fc.oneof(
  words('del', key),
  words('rename', key, key),
  words('copy', key, key, fc.constant('REPLACE')),
  words('transfer', key, key),
)

export const commands = fc.array(
  fc.oneof(
    {weight: 4, arbitrary: writes},
    {weight: 4, arbitrary: reads},
    {weight: 2, arbitrary: combinations},
    {weight: 1, arbitrary: keys},
  ),
  {maxLength: 40},
)
