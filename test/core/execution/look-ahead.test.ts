/**
 * What the look-ahead has found may be gone by the time that the command is executed.
 *
 * @module-tag scaled
 */
import {expect, test} from 'vitest'
import {LOOK_AHEAD_REQUESTS} from '../../../src/core/execution/look-ahead.ts'
import {seededRandom} from '../../support/random.ts'
import {TestEngine, request} from '../support.ts'
import {rounds} from '../../support/scale.ts'
import type {Random} from '../../support/random.ts'
import type {Argument} from '../support.ts'

/** Few keys, whose names are also those of fields, so that the requests of a batch meet. */
function command(random: Random): Argument[] {
  const key = `k${random.below(6)}`
  const field = `k${random.below(6)}`
  return random.pick<Argument[]>([
    ['get', key],
    ['get', key],
    ['set', key, 'v'.repeat(random.below(400))],
    ['set', key, random.below(1000), 'PX', 100_000],
    ['append', key, 'more'],
    ['pexpire', key, 100_000],
    ['persist', key],
    ['del', key],
    ['hset', key, field, random.below(1000)],
    ['hget', key, field],
    ['hpexpire', key, 100_000, 'FIELDS', 1, field],
    ['hdel', key, field],
    ['type', key],
    ...(random.chance(0.1) ? [['flushall']] : []),
  ])
}

test('look-ahead: commands answer the same whether it has run before them or not', () => {
  const random = seededRandom(5)
  const plain = new TestEngine()
  const ahead = new TestEngine()
  for (let round = 0; round < rounds(400, 3000); round++) {
    const commands = Array.from({length: LOOK_AHEAD_REQUESTS}, () => command(random))
    ahead.engine.lookAhead.warm(
      commands.map((words) => request(...words)),
      commands.length,
    )
    for (const words of commands) expect(ahead.run(...words), words.join(' ')).toEqual(plain.run(...words))
  }
})
