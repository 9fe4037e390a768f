/**
 * The standalone port beside a redis-server that is no cluster: on a single node, and through a node that is not the
 * master of database 0.
 *
 * @module-tag release
 * @module-tag scaled
 */
import {afterAll, describe, expect, it} from 'vitest'
import {DatabaseNodes} from '../../support/database-nodes.ts'
import {beforeAllWith} from '../../support/programs.ts'
import {startRedis} from '../../support/redis.ts'
import {compareServers, describeDifference, loadScript, loadScripts} from './compare.ts'
import {KNOWN_DIFFERENCES, judge} from './known-differences.ts'
import {randomCommand} from './random-commands.ts'
import {RANDOM_FAMILIES} from './random-families.ts'
import {SEED, firstDifference} from './random-round.ts'
import {everyNth, rounds} from '../../support/scale.ts'
import type {TestServer} from '../../support/server.ts'

const TAGS = ['', 'key:', '{0}', '{}', '{1']
const KNOWN = KNOWN_DIFFERENCES.filter(({family}) => family !== 'sort')
/** Families and sections that cannot be the same through another node. */
const ONLY_ON_ONE_NODE = new Set([
  // There is a replica.
  'WAIT ROLE TIME',
  // FLUSHALL in a transaction is refused.
  'Things in a transaction',
  // A PING, which is not passed on, may overtake an invalidation.
  'tracking-pushes',
])

describe('the standalone port answers as redis-server does, on a single node', () => testsOf(1, 3))
describe('the standalone port answers as redis-server does, through another node than the master', {tags: ['ci']}, () =>
  testsOf(2, 2),
)

function testsOf(count: number, protocol: 2 | 3): void {
  const cluster = new DatabaseNodes()
  const applies = (name: string): boolean => count === 1 || !ONLY_ON_ONE_NODE.has(name)
  let reference: TestServer
  let subject: TestServer

  beforeAllWith(['redis-server'], async () => {
    reference = await startRedis({config: {'cluster-enabled': 'no'}})
    await cluster.start(count)
    const node = count === 1 ? cluster.nodes[0]! : await cluster.otherThanMasterOf(0)
    subject = {kind: 'kv', ...node.standalone!, pid: process.pid, stop: () => cluster.stop()}
  })

  afterAll(async () => {
    await Promise.all([reference?.stop(), cluster.stop()])
  })

  async function surprises(folder: string, family: string): Promise<string> {
    const mode = {protocol, delivery: 'whole', seed: SEED} as const
    const script = loadScript(folder, family)
    const sections = script.sections.filter(({title}) => applies(title))
    const found = await compareServers(reference, subject, {...script, sections}, mode)
    // A script that counts on CROSSSLOT leaves replies unread, on both servers.
    const differences = found.filter(({want, got}) => want[0] !== got)
    return judge(differences, family, protocol, KNOWN).surprises.map(describeDifference).join('\n\n')
  }

  it.each(everyNth(4, loadScripts('scripts')).filter(({family}) => applies(family)))('$family', async ({family}) => {
    expect(await surprises('scripts', family)).toBe('')
  })

  it.each(count === 1 ? ['databases', 'together'] : ['databases'])('%s', async (family) => {
    expect(await surprises('standalone', family)).toBe('')
  })

  it.each(Object.entries({all: randomCommand, ...RANDOM_FAMILIES}))('random commands: %s', async (family, make) => {
    for (let round = 0; round < (family === 'all' ? rounds(20, 100) : rounds(3, 10)); round++)
      expect(await firstDifference(reference, subject, round, make, TAGS[round % TAGS.length])).toBe('')
  })
}
