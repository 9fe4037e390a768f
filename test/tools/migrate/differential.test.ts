/**
 * Random commands with every option run on a real server. The follower must end with what a real replica has, and an
 * import of the append-only file with what a real server loads from it. One of the followed databases is spread.
 *
 * @module-tag release
 * @module-tag scaled
 */
import {cpSync} from 'node:fs'
import {dirname} from 'node:path'
import {expect, test} from 'vitest'
import {connectTo, pipeline} from '../../node/live-node.ts'
import {contentOf, type Content} from '../../redis-files/content.ts'
import {PEERS, importInto, newPath, nodeWithDatabases, startPeer} from '../../redis-files/support.ts'
import {seededRandom, runSeed, type Random} from '../../support/random.ts'
import {rounds} from '../../support/scale.ts'
import {FILLERS, randomRequest, type Documented} from '../../support/table-commands.ts'
import {callOnce, type RawConnection} from '../../support/raw-connection.ts'
import {writesOf} from './server-commands.ts'
import {Mover, oldServer, replicaOf, untilReplicated, urlOf, withoutOwnTimes} from './support.ts'

const CASES_PER_COMMAND = rounds(6, 100)
const TRIES_AT_ONCE = 30
const TRIES_MAX = rounds(900, 3_000)

/** Each case has keys of its own. It fills them, and sends the command twice in a transaction, where nothing blocks. */
function caseOf(random: Random, command: Documented, name: string): string[][] {
  const keys = [`${name}a`, `${name}b`]
  const filler = random.pick(FILLERS)
  const fill = keys.flatMap((key) => (random.chance(0.8) ? filler : random.pick(FILLERS))(key))
  const requests = [0, 1].map(() => randomRequest(random, command, keys))
  return [['SELECT', `${random.below(3)}`], ...fill, ...requests.flatMap((request) => [['MULTI'], request, ['EXEC']])]
}

/**
 * Tries a command until enough of its cases have succeeded, since only those say something. Returns them by their
 * names.
 */
async function findCases(client: RawConnection, random: Random, command: Documented): Promise<[string, string[][]][]> {
  const found: [string, string[][]][] = []
  for (let tries = 0; found.length < CASES_PER_COMMAND && tries < TRIES_MAX; tries += TRIES_AT_ONCE) {
    const names = Array.from({length: TRIES_AT_ONCE}, (_, i) => `${command.fullName}:${tries + i}:`)
    const cases = names.map((name) => caseOf(random, command, name))
    const replies = await pipeline(client, cases.flat())
    for (const [i, requests] of cases.entries()) {
      const own = replies.splice(0, requests.length)
      if ([-1, -4].some((at) => /^\*1\r\n[^-]/.test(own.at(at)!))) found.push([names[i]!, requests])
    }
  }
  return found.slice(0, CASES_PER_COMMAND)
}

/** The cases are found on a server of their own, so that the follower is spared the others. Returns them in words. */
async function runCases(port: number, scratchPort: number, random: Random): Promise<Map<string, string>> {
  const [client, scratch, words] = [await connectTo(port), await connectTo(scratchPort), new Map<string, string>()]
  for (const command of await writesOf(port)) {
    const cases = await findCases(scratch, random, command)
    expect.soft(cases.length, `cases of ${command.fullName}`).toBeGreaterThan(0)
    for (const [name, requests] of cases) words.set(name, requests.map((request) => request.join(' ')).join('; '))
    await pipeline(client, [...cases.flatMap(([, requests]) => requests), ['PING']])
    if (random.chance(0.1)) await client.call('SWAPDB', random.below(3), random.below(3))
  }
  return words
}

interface Stream {
  readonly 'entries-added': number
  readonly groups: {'entries-read': number | null; consumers: {name: string}[]}[]
}

/** Redis 8 lowers an ENTRIESREAD that is more than the stream ever had. kv does as 7.0 (docs/redis-files.md). */
function withoutRedis8(content: Content): Content {
  for (const [type, , stream] of Object.values(content) as [string, number, Stream][]) {
    for (const group of type === 'stream' ? stream.groups : []) {
      group['entries-read'] &&= Math.min(group['entries-read'], stream['entries-added'])
    }
  }
  return content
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
  const {ended} = await mover.follow(urlOf(old.port), {spread: 0})
  const cases = await runCases(old.port, (await oldServer({}, peer.program)).port, seededRandom(runSeed()))
  await Promise.race([mover.caughtUp(), ended])
  await untilReplicated(old.port, replica.port)
  const verdict = await mover.verify()
  await mover.cutover()
  const comparable = (content: Content): Content =>
    peer.name === 'REDIS_SERVER' ? withoutRedis8(withoutOwnTimes(content)) : withoutOwnTimes(content)
  const contents = async (...ports: number[]): Promise<[Content, Content]> =>
    (await Promise.all(ports.map(async (port) => comparable(await contentOf(port, 3))))) as [Content, Content]
  const [ours, ofReplica] = await contents(followed.plain, replica.port)
  expect.soft(differences(ours, ofReplica, cases)).toEqual([])
  // `verify` compares with the master, and Redis 8 replicates a few trims inexactly.
  const [ofMaster] = verdict.differences > 0 ? await contents(old.port) : [ofReplica]
  const isTrue = (example: string): boolean => {
    const [, key, db = 0] = /^"(.*)"(?: in database (\d))?:/.exec(example)!
    return JSON.stringify(ofMaster[`${db} ${key}`]) !== JSON.stringify(ofReplica[`${db} ${key}`])
  }
  expect.soft(verdict.examples.filter(isTrue).length, verdict.examples.join()).toBe(verdict.differences)

  await callOnce(old.port, 'CONFIG', 'SET', 'appendonly', 'no')
  cpSync(`${dir}/appendonlydir`, `${copy}/appendonlydir`, {recursive: true})
  const loaded = await startPeer(peer, `${copy}/dump.rdb`, {appendonly: 'yes'})
  await importInto(imported, `${dir}/appendonlydir`)
  expect.soft(differences(...(await contents(imported.plain, loaded)), cases)).toEqual([])
  const commands = new Set([...cases.keys()].map((name) => name.split(':')[0])).size
  console.log(`${peer.name}: ${cases.size} cases of ${commands} commands, ${verdict.keys} keys`)
  expect(commands).toBeGreaterThan(90)
})
