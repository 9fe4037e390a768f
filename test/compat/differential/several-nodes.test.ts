/**
 * The scripts with several connections, each to the standalone port of another node, beside the same connections to one
 * redis-server. With VALKEY_SERVER the reference is that program instead.
 *
 * @module-tag release
 */
import {afterAll, describe, expect, it} from 'vitest'
import {DatabaseNodes} from '../../support/database-nodes.ts'
import {beforeAllWith} from '../../support/programs.ts'
import {startRedis} from '../../support/redis.ts'
import type {TestServer} from '../../support/server.ts'
import {compareServers, describeDifference, loadScript, loadScripts} from './compare.ts'
import {judge} from './known-differences.ts'
import {NO_MATCH} from './normalise.ts'
import {SEED} from './random-round.ts'
import {ASYNCHRONOUS, FROM_VALKEY, KNOWN, LEFT_OUT} from './several-nodes-differences.ts'
import type {Section} from './script.ts'

const VALKEY = process.env['VALKEY_SERVER']
const FAMILIES = [
  ...loadScripts('scripts').map(({family, sections}) => ({folder: 'scripts', family, sections})),
  {folder: 'standalone', ...loadScript('standalone', 'one-server')},
].filter(({family, sections}) => sections.some((section) => isCompared(family, section)))

const cluster = new DatabaseNodes()
let reference: TestServer
/** The master of database 0, and the two other nodes. */
let ports: number[]

function isCompared(family: string, {title, steps}: Section): boolean {
  return steps.some(({connection}) => connection > 1) && !Object.hasOwn(LEFT_OUT, `${family}: ${title}`)
}

/** `master`: the number of the connection that goes to the master of database 0. */
function subject(master: number): TestServer {
  const [port, ...otherPorts] = ports.slice(1).toSpliced(master - 1, 0, ports[0]!)
  return {kind: 'kv', host: reference.host, port: port!, otherPorts, pid: process.pid, stop: () => cluster.stop()}
}

beforeAllWith(['redis-server'], async () => {
  reference = await startRedis({config: {'cluster-enabled': 'no'}, program: VALKEY})
  await cluster.start(3)
  await cluster.otherThanMasterOf(0)
  const master = await cluster.masterOf(0)
  ports = [master, ...cluster.nodes.filter((node) => node !== master)].map(({standalone}) => standalone!.port)
})

afterAll(async () => {
  await Promise.all([reference?.stop(), cluster.stop()])
})

for (const [master, protocol] of [
  [2, 2],
  [1, 3],
  [3, 3],
] as const) {
  describe(`connection ${master} goes to the master, RESP${protocol}`, {tags: master === 2 ? ['ci'] : []}, () => {
    it.each(FAMILIES)('$family', async ({folder, family}) => {
      const sections = loadScript(folder, family).sections.filter((section) => isCompared(family, section))
      const mode = {protocol, delivery: 'whole', seed: SEED, settles: Object.hasOwn(ASYNCHRONOUS, family)} as const
      const found = await compareServers(reference, subject(master), {family, sections}, mode)
      // A script that counts on CROSSSLOT leaves replies unread, on both servers.
      const differences = found.filter(({want, got}) => want[0] !== got || got.includes(NO_MATCH))
      const {surprises} = judge(differences, family, protocol, VALKEY ? [...KNOWN, ...FROM_VALKEY] : KNOWN)
      expect(surprises.map(describeDifference).join('\n\n')).toBe('')
    })
  })
}
