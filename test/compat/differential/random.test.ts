/**
 * Random commands on both servers: the same replies, and the same data in the end. Each round starts empty, so a
 * failure shows all that led to it. `KV_TEST_SEED=n` repeats a run.
 *
 * @module-tag release
 */
import {afterAll, describe, expect, it} from 'vitest'
import {beforeAllWith} from '../../support/programs.ts'
import {startRedis} from '../../support/redis.ts'
import type {TestServer} from '../../support/server.ts'
import {startSubject, SUBJECT} from '../../support/subject.ts'
import {COMMANDS_PER_ROUND, SEED, firstDifference} from './random-round.ts'
import {RANDOM_FAMILIES} from './random-families.ts'
import {startLyingProxy} from './lying-proxy.ts'

const ROUNDS = 600
const FAMILY_ROUNDS = 40

let reference: TestServer
let subject: TestServer
beforeAllWith(['redis-server'], async () => {
  ;[reference, subject] = await Promise.all([startRedis(), startSubject()])
})
afterAll(async () => {
  await Promise.all([reference?.stop(), subject?.stop()])
})

describe(`random commands (seed ${SEED})`, () => {
  it(`${ROUNDS * COMMANDS_PER_ROUND} of them get the same replies from ${SUBJECT} as from redis-server`, async () => {
    for (let round = 0; round < ROUNDS; round++) expect(await firstDifference(reference, subject, round)).toBe('')
  })

  it.each(Object.entries(RANDOM_FAMILIES))('so do those of %s', async (_family, make) => {
    for (let round = 0; round < FAMILY_ROUNDS; round++)
      expect(await firstDifference(reference, subject, round, make)).toBe('')
  })

  it('would notice one wrong word', async () => {
    const liar = await startLyingProxy(subject, '+hash', '+mash')
    let seen = ''
    for (let round = 0; round < 300 && seen === ''; round++) seen = await firstDifference(reference, liar, round)
    await liar.stop()
    expect(seen).toContain('+mash')
  })
})
