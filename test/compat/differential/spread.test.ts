/**
 * The spread database of three nodes beside a redis-server that is no cluster. With VALKEY_SERVER the reference is that
 * program instead. Where Valkey and Redis disagree, as on hexadecimal numbers and the words of errors, kv must answer
 * as one of them does.
 *
 * @module-tag release
 */
import {afterAll, expect, it} from 'vitest'
import {LEASE_MS_MAX} from '../../../src/constants.ts'
import {DatabaseNodes} from '../../support/database-nodes.ts'
import {beforeAllWith} from '../../support/programs.ts'
import {callOnce} from '../../support/raw-connection.ts'
import {startRedis} from '../../support/redis.ts'
import {compareServers, describeDifference, loadScript, loadScripts, type Difference} from './compare.ts'
import {KNOWN_DIFFERENCES, judge} from './known-differences.ts'
import {randomCommand} from './random-commands.ts'
import {RANDOM_FAMILIES} from './random-families.ts'
import {SEED, firstDifference} from './random-round.ts'
import type {TestServer} from '../../support/server.ts'

const VALKEY = process.env['VALKEY_SERVER']
const MODE = {protocol: 2, delivery: 'whole', seed: SEED} as const
/**
 * Sections that meet a limit of src/docs/databases.md or see the replica, as `family: title`, with the reply that shows
 * it.
 */
const LIMITS: Readonly<Record<string, RegExp>> = {
  'scan: Many keys of many buckets': /no key may begin with \{1\}/,
  'server: WAIT ROLE TIME': /connected_slaves:1/,
}
/** FLUSHALL empties one database after the other, so a cache is told several times to drop everything. */
const LEFT_OUT = 'tracking-pushes: FLUSHALL'
const cluster = new DatabaseNodes()
let redis: TestServer
let reference: TestServer
let subject: TestServer

beforeAllWith(['redis-server'], async () => {
  redis = await startRedis({config: {'cluster-enabled': 'no'}})
  reference = VALKEY ? await startRedis({config: {'cluster-enabled': 'no'}, program: VALKEY}) : redis
  await cluster.start(3, {spread: 0})
  // The nodes share this thread with the comparison. A lease that runs out invalidates client-side caches.
  await callOnce(cluster.nodes[0]!.address.port, 'CONFIG', 'SET', 'lease-ms', LEASE_MS_MAX)
  subject = {kind: 'kv', ...cluster.nodes[1]!.standalone!, pid: process.pid, stop: () => cluster.stop()}
})

afterAll(async () => {
  await Promise.all([redis?.stop(), VALKEY && reference?.stop(), cluster.stop()])
})

async function differencesOf(server: TestServer, family: string, from = reference): Promise<Difference[]> {
  const sections = loadScript('scripts', family).sections.filter(({title}) => `${family}: ${title}` !== LEFT_OUT)
  return (await compareServers(from, server, {family, sections}, MODE)).filter(({want, got}) => want[0] !== got)
}

/** The steps that kv answers unlike every reference. */
async function ownDifferences(family: string): Promise<Difference[]> {
  const found = await differencesOf(subject, family)
  if (reference === redis || found.length === 0) return found
  const unlikeRedis = await differencesOf(subject, family, redis)
  return found.filter((one) => unlikeRedis.some(({section, line}) => section === one.section && line === one.line))
}

it.each(loadScripts('scripts'))('$family', async ({family}) => {
  const found = await ownDifferences(family)
  const limits = Object.entries(LIMITS).filter(([name]) => name.startsWith(`${family}: `))
  for (const [name, error] of limits)
    expect(found.flatMap(({section, got}) => (`${family}: ${section}` === name ? got : [])).join()).toMatch(error)
  const others = found.filter((one) => !(`${family}: ${one.section}` in LIMITS))
  const {surprises} = judge(others, family, 2, KNOWN_DIFFERENCES)
  expect(surprises.map(describeDifference).join('\n\n')).toBe('')
})

it.each(Object.entries({all: randomCommand, ...RANDOM_FAMILIES}))('random commands: %s', async (_, make) => {
  for (let round = 0; round < 6; round++) {
    const unlike = (server: TestServer): Promise<string> =>
      firstDifference(server, subject, round, make, `key${round}:`)
    const found = await unlike(reference)
    expect(found !== '' && reference !== redis ? await unlike(redis) : found).toBe('')
  }
})
