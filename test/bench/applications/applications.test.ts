/**
 * kv's side of `npm run bench -- applications`, with fewer kills.
 *
 * @module-tag release
 */
import {expect, test} from 'vitest'
import {needsPrograms} from '../../support/programs.ts'
import {underKills} from './kills.ts'
import {deployKv} from './kv-deployment.ts'
import {IMPATIENT, RECIPES} from './recipes.ts'

const KILLS = 6

test('applications behind kv proxy see no error in kills, and lose or repeat nothing', {timeout: 600_000}, async () => {
  needsPrograms(...RECIPES.flatMap(({needs}) => needs))
  const outcomes = await underKills(await deployKv(), RECIPES, KILLS)
  expect(outcomes.some(({masterKills}) => masterKills > 0)).toBe(true)
  for (const {name, errors, lost, doubled, stuck} of outcomes) {
    const unexpected = errors.filter((text) => name !== IMPATIENT || !text.startsWith('TimeoutError'))
    expect.soft({unexpected, lost, doubled, stuck}, name).toEqual({unexpected: [], lost: 0, doubled: 0, stuck: 0})
  }
})
