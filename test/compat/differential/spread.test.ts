/**
 * The spread database of three nodes beside a redis-server that is no cluster. With VALKEY_SERVER the reference is that program instead.
 * A step may get CROSSSLOT if the same program refuses it as a cluster.
 *
 * @module-tag release
 */
import {afterAll, expect, it} from 'vitest'
import {DatabaseNodes, callOnce} from '../../support/database-nodes.ts'
import {beforeAllWith} from '../../support/programs.ts'
import {startRedis} from '../../support/redis.ts'
import {compareServers, describeDifference, loadScript, loadScripts, type Difference} from './compare.ts'
import {KNOWN_DIFFERENCES, judge} from './known-differences.ts'
import {randomCommand} from './random-commands.ts'
import {RANDOM_FAMILIES} from './random-families.ts'
import {SEED, firstDifference} from './random-round.ts'
import {FROM_VALKEY} from './several-nodes-differences.ts'
import type {TestServer} from '../../support/server.ts'

const VALKEY = process.env['VALKEY_SERVER']
const MODE = {protocol: 2, delivery: 'whole', seed: SEED} as const
/** Sections that meet a limit of src/docs/databases.md or see the replica, as `family: title`, with the reply that shows it. */
const LIMITS: Readonly<Record<string, RegExp>> = {
  'scan: Many keys of many buckets': /no key may begin with \{1\}/,
  'scripts: shebangs': /declare a key/,
  'scripts: in a transaction': /declare a key/,
  'transactions: Several buckets': /DBSIZE cannot be part of a transaction/,
  'transactions: Things in a transaction': /SCAN cannot be part of a transaction/,
  'server: WAIT ROLE TIME': /connected_slaves:1/,
}
/** FLUSHALL empties one database after the other, so a cache is told several times to drop everything. */
const LEFT_OUT = 'tracking-pushes: FLUSHALL'
const cluster = new DatabaseNodes()
let reference: TestServer
let asCluster: TestServer
let subject: TestServer

beforeAllWith(['redis-server'], async () => {
  reference = await startRedis({config: {'cluster-enabled': 'no'}, program: VALKEY})
  asCluster = await startRedis({program: VALKEY})
  await cluster.start(3, {spread: 0})
  subject = {kind: 'kv', ...cluster.nodes[1]!.standalone!, pid: process.pid, stop: () => cluster.stop()}
  await callOnce(subject.port, 'CONFIG', 'SET', 'spread-transactions', 'split')
})

afterAll(async () => {
  await Promise.all([reference?.stop(), asCluster?.stop(), cluster.stop()])
})

async function differencesOf(server: TestServer, family: string): Promise<Difference[]> {
  const sections = loadScript('scripts', family).sections.filter(({title}) => `${family}: ${title}` !== LEFT_OUT)
  return (await compareServers(reference, server, {family, sections}, MODE)).filter(({want, got}) => want[0] !== got)
}

function crosses({got}: Difference): boolean {
  return got.startsWith('-CROSSSLOT')
}

it.each(loadScripts('scripts'))('$family', async ({family}) => {
  const found = await differencesOf(subject, family)
  const refused = found.some(crosses) ? (await differencesOf(asCluster, family)).filter(crosses) : []
  const limits = Object.entries(LIMITS).filter(([name]) => name.startsWith(`${family}: `))
  for (const [name, error] of limits)
    expect(found.flatMap(({section, got}) => (`${family}: ${section}` === name ? got : [])).join()).toMatch(error)
  const others = found.filter(
    (one) => !(`${family}: ${one.section}` in LIMITS) && !(crosses(one) && refused.some(({line}) => line === one.line)),
  )
  const {surprises} = judge(others, family, 2, [...KNOWN_DIFFERENCES, ...(VALKEY ? FROM_VALKEY : [])])
  expect(surprises.map(describeDifference).join('\n\n')).toBe('')
})

it.each(Object.entries({all: randomCommand, ...RANDOM_FAMILIES}))('random commands: %s', async (_, make) => {
  for (let round = 0; round < 6; round++)
    expect(await firstDifference(reference, subject, round, make, `{tag${round}}`)).toBe('')
})
