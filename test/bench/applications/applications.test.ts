/**
 * kv's side of `npm run bench -- applications`.
 *
 * @module-tag release
 */
import {expect, test} from 'vitest'
import {needsPrograms} from '../../support/programs.ts'
import {underKills} from './kills.ts'
import {deployKv} from './kv-deployment.ts'
import {IMPATIENT, RECIPES, SOCKET_IO} from './recipes.ts'

const KILLS = 2

test('applications behind kv proxy see no error in kills, and lose or repeat nothing', {timeout: 600_000}, async () => {
  needsPrograms(...RECIPES.flatMap(({needs}) => needs))
  const recipes = RECIPES.filter((recipe) => !SOCKET_IO.includes(recipe))
  const outcomes = await underKills(await deployKv(), recipes, KILLS)
  expect(outcomes.some(({masterKills}) => masterKills > 0)).toBe(true)
  for (const {name, errors, lost, doubled, stuck} of outcomes) {
    const unexpected = errors.filter((text) => name !== IMPATIENT || !text.startsWith('TimeoutError'))
    expect.soft({unexpected, lost, doubled, stuck}, name).toEqual({unexpected: [], lost: 0, doubled: 0, stuck: 0})
  }
})

// `underKills` throws if a server ends, or if no message arrives after a kill. A kill may lose the messages in flight.
test('Socket.IO behind kv proxy survives kills, and delivers no message twice', {timeout: 600_000}, async () => {
  for (const {name, errors, doubled} of await underKills(await deployKv(), SOCKET_IO, KILLS))
    expect.soft({errors, doubled}, name).toEqual({errors: [], doubled: 0})
})
