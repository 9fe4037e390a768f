/**
 * Random commands with every option run on a real server. The follower must end with what a real replica has, and an import of the append-only file with what
 * a real server loads from it.
 *
 * @module-tag ci
 * @module-tag scaled
 */
import {cpSync} from 'node:fs'
import {dirname} from 'node:path'
import {expect, test} from 'vitest'
import {connectTo, pipeline} from '../../node/live-node.ts'
import {contentOf, type Content} from '../../redis-files/content.ts'
import {PEERS, importInto, newPath, nodeWithDatabases, startPeer} from '../../redis-files/support.ts'
import {callOnce} from '../../support/database-nodes.ts'
import {seededRandom, runSeed, type Random} from '../../support/random.ts'
import {rounds} from '../../support/scale.ts'
import {FILLERS, randomRequest, type Documented} from '../../support/table-commands.ts'
import {writesOf} from './server-commands.ts'
import {Mover, oldServer, replicaOf, untilReplicated, urlOf, withoutOwnTimes} from './support.ts'

const CASES_PER_COMMAND = rounds(12, 300)

/** Each case has keys of its own. It fills them, and sends the command twice in a transaction, where nothing blocks. */
function caseOf(random: Random, command: Documented, name: string): string[][] {
  const keys = [`${name}a`, `${name}b`]
  const filler = random.pick(FILLERS)
  const fill = keys.flatMap((key) => (random.chance(0.8) ? filler : random.pick(FILLERS))(key))
  const requests = [0, 1].map(() => randomRequest(random, command, keys))
  return [['SELECT', `${random.below(3)}`], ...fill, ...requests.flatMap((request) => [['MULTI'], request, ['EXEC']])]
}

/** Only cases whose command has succeeded say something, so it tries until enough have. Returns them by their names. */
async function runCases(port: number, random: Random): Promise<Map<string, string>> {
  const [client, cases] = [await connectTo(port), new Map<string, string>()]
  for (const command of await writesOf(port)) {
    for (let [good, tries] = [0, 0]; good < CASES_PER_COMMAND && tries < 40 * CASES_PER_COMMAND; tries++) {
      const name = `${command.fullName}:${tries}:`
      const requests = caseOf(random, command, name)
      const replies = await pipeline(client, requests)
      const isGood = [-1, -4].some((at) => /^\*1\r\n[^-]/.test(replies.at(at)!))
      if (!isGood) await client.call('DEL', `${name}a`, `${name}b`)
      else cases.set(name, requests.map((words) => words.join(' ')).join('; '))
      good += Number(isGood)
    }
    if (random.chance(0.1)) await client.call('SWAPDB', random.below(3), random.below(3))
  }
  return cases
}

function differences(ours: Content, theirs: Content, cases: ReadonlyMap<string, string>): unknown[] {
  const names = [...new Set([...Object.keys(ours), ...Object.keys(theirs)])]
  const differing = names.filter((name) => JSON.stringify(ours[name]) !== JSON.stringify(theirs[name]))
  return [...Map.groupBy(differing, (name) => /^\S+ ([^:]*)/.exec(name)?.[1]).values()].map(([name]) => {
    const [kv, real] = [ours, theirs].map((content) => JSON.stringify(content[name!])?.slice(0, 700))
    return {name, after: cases.get(name!.replace(/^\S+ |.$/g, '')), kv, real}
  })
}

test.each(PEERS)('from $name', {timeout: 900_000}, async (peer) => {
  const [dir, copy] = [dirname(newPath('aof')), dirname(newPath('aof'))]
  const config = {dir, appendonly: 'yes', 'auto-aof-rewrite-percentage': '0'}
  const [old, followed, imported] = await Promise.all([
    oldServer(config, peer.program),
    nodeWithDatabases(),
    nodeWithDatabases(),
  ])
  const replica = await replicaOf(old.port, peer.program)
  const mover = new Mover(followed.address.port)
  const {ended} = await mover.follow(urlOf(old.port))
  const cases = await runCases(old.port, seededRandom(runSeed()))
  await Promise.race([mover.caughtUp(), ended])
  await untilReplicated(old.port, replica.port)
  const verdict = await mover.verify()
  await mover.cutover()
  const contents = async (...ports: number[]): Promise<[Content, Content]> =>
    (await Promise.all(ports.map(async (port) => withoutOwnTimes(await contentOf(port, 3))))) as [Content, Content]
  expect.soft(differences(...(await contents(followed.plain, replica.port)), cases)).toEqual([])
  expect.soft(verdict).toMatchObject({differences: 0, examples: []})

  await callOnce(old.port, 'CONFIG', 'SET', 'appendonly', 'no')
  cpSync(`${dir}/appendonlydir`, `${copy}/appendonlydir`, {recursive: true})
  const loaded = await startPeer(peer, `${copy}/dump.rdb`, {appendonly: 'yes'})
  await importInto(imported, `${dir}/appendonlydir`)
  expect.soft(differences(...(await contents(imported.plain, loaded)), cases)).toEqual([])
  const commands = new Set([...cases.keys()].map((name) => name.split(':')[0])).size
  console.log(`${peer.name}: ${cases.size} cases of ${commands} commands, ${verdict.keys} keys`)
  expect(commands).toBeGreaterThan(90)
})
