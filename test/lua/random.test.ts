/**
 * The quick part of `npm run fuzz:scripts`.
 *
 * @module-tag ci
 */
import {expect, onTestFinished, test} from 'vitest'
import {needsPrograms} from '../support/programs.ts'
import {startRedis} from '../support/redis.ts'
import {differencesFromLua} from './beside-lua.ts'
import {differencesFromRedis} from './beside-redis.ts'

test('random programs give what lua5.1 gives, syntax errors too', () => {
  needsPrograms('lua5.1')
  expect(differencesFromLua(1, 3000)).toEqual([])
})

test('random scripts get the replies of redis-server', async () => {
  const redis = await startRedis()
  onTestFinished(() => redis.stop())
  expect(await differencesFromRedis(redis.port, 1, 2000, 2)).toEqual([])
  expect(await differencesFromRedis(redis.port, 2001, 2000, 3)).toEqual([])
})
