/**
 * Random conversations through every route, beside Valkey. `npm run conversations` runs any other choice of them.
 *
 * @module-tag ci
 * @module-tag scaled
 */
import {afterAll, beforeEach, describe, expect, test} from 'vitest'
import {needsPrograms} from '../../support/programs.ts'
import {IS_FULL_SIZE, seeds} from '../../support/scale.ts'
import {CONTROL_ROUTE, KV_ROUTES, WORKS, type Work} from './routes.ts'
import {Tester} from './tester.ts'

const TIMEOUT_MS = 900_000
const LONG_SEED_COUNTS: Readonly<Record<Work, number>> = {none: 3, moves: 1, restarts: 1}

/** Multiples of 3 have the slow scenes (generator.ts). The quick form gives most of those to the proxy. */
const QUICK_SEEDS: Readonly<Record<Work, Readonly<Record<string, readonly number[]>>>> = {
  none: {
    valkey: [1, 5, 7, 8],
    master: [1, 4, 8, 11],
    'master-spread': [5, 7, 13, 14],
    node: [8, 11, 12, 17, 19],
    'node-spread': [1, 4, 10, 82],
    proxy: [3, 5, 6, 7, 9, 11, 15, 23],
    'proxy-spread': [2, 8, 16, 25, 26],
  },
  moves: {master: [2], 'node-spread': [4], proxy: [10], 'proxy-spread': [1]},
  restarts: {'proxy-spread': [1]},
}

const tester = new Tester()

beforeEach(() => needsPrograms('the Valkey of .ci/valkey'))
afterAll(() => tester.stop())

describe.each(WORKS)('planned work: %s', (work) => {
  for (const route of work === 'none' ? [CONTROL_ROUTE, ...KV_ROUTES] : KV_ROUTES) {
    const chosen = IS_FULL_SIZE ? seeds(0, LONG_SEED_COUNTS[work]) : QUICK_SEEDS[work][route.name]
    if (chosen === undefined) continue
    test(`route ${route.name}: no conversation of ${chosen.length} differs`, {timeout: TIMEOUT_MS}, async () => {
      for (const seed of chosen) {
        const {report} = await tester.run({route, work}, seed)
        if (report !== '') expect.fail(report)
      }
    })
  }
})
