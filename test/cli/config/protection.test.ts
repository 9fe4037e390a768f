/**
 * Whatever Redis refuses a login, kv refuses too, or it stops and says why: after a start, after a restart with another
 * file, and in a migration.
 *
 * @module-tag ci
 * @module-tag scaled
 */
import {readFileSync, writeFileSync} from 'node:fs'
import {afterAll, expect, onTestFinished, test} from 'vitest'
import {KvError} from '../../../src/errors.ts'
import {nodeWithDatabases, PEERS} from '../../redis-files/support.ts'
import {startChild} from '../../support/child.ts'
import {freePort} from '../../support/ports.ts'
import {seededRandom, runSeed} from '../../support/random.ts'
import {rawConnection} from '../../support/raw-connection.ts'
import {rounds} from '../../support/scale.ts'
import {waitFor} from '../../support/wait.ts'
import {startKv} from '../kv-command.ts'
import {Mover, urlOf} from '../../tools/migrate/support.ts'
import {allowedAt, gainsAt, MOVER, PROBES, randomFiles} from './logins.ts'
import {folderWith} from './support.ts'

const seeds = (few: number): number[] => Array.from({length: rounds(few, 2)}, (_, i) => runSeed() * 1_000 + i)
const counts = {compared: 0, stopped: 0}
afterAll(() => {
  console.log(`${counts.compared} states with ${PROBES} probes each were compared; kv stopped ${counts.stopped} times`)
  expect(counts.compared).toBeGreaterThan(counts.stopped)
})

async function startRedisFrom(seed: number, folder: string): Promise<{port: number; stop(): Promise<unknown>}> {
  const port = await freePort()
  const flags = ['--port', `${port}`, '--repl-diskless-sync-delay', '0']
  const child = startChild(PEERS[seed % PEERS.length]!.program, [`${folder}/redis.conf`, ...flags])
  onTestFinished(async () => void (await child.stop()))
  await waitFor('Redis listens', () =>
    rawConnection(port)
      .then((one) => (one.close(), true))
      .catch(() => false),
  )
  return {port, stop: () => child.stop()}
}

test.each(seeds(1))('a start, and a restart with other directives and users: seed %i', async (seed) => {
  const random = seededRandom(seed)
  const [ofRedis, ofKv] = [folderWith({}), folderWith({})]
  // An ACL file that is no longer named leaves its users in the cluster, so both files define them in some way.
  for (const files of [randomFiles(random, MOVER), randomFiles(random, MOVER)]) {
    for (const [name, text] of Object.entries(files))
      for (const folder of [ofRedis, ofKv]) writeFileSync(`${folder}/${name}`, text.replace(/(?<![+-])@/g, folder))
    const redis = await startRedisFrom(seed, ofRedis)
    const allowed = await allowedAt(redis.port).finally(() => redis.stop())
    const flags = ['--port', '0', '--standalone-port', '0', '--fsync', 'everysec', '--json']
    const child = startKv(['node', 'start', '--config', `${ofKv}/redis.conf`, ...flags])
    onTestFinished(async () => void (await child.stop()))
    await waitFor('the node starts or stops', () => child.stdout().includes('\n'))
    if (child.stdout().includes('"error"')) {
      counts.stopped++
      expect(child.stdout()).toMatch(/E_CONFIG.*redis\.conf line \d+: |E_JOIN.*password/s)
      continue
    }
    const {port, standalonePort} = JSON.parse(child.stdout()) as {port: number; standalonePort: number}
    expect(await gainsAt([standalonePort, port], allowed), Object.values(files).join('')).toEqual([])
    counts.compared++
    await child.stop()
  }
})

test.each(seeds(1))('during and after a migration: seed %i', async (seed) => {
  const random = seededRandom(seed)
  const folder = folderWith(randomFiles(random, MOVER))
  const files = ['redis.conf', 'users.acl'].map((name) => readFileSync(`${folder}/${name}`, 'utf8')).join('')
  const redis = await startRedisFrom(seed, folder)
  const allowed = await allowedAt(redis.port)
  const password = random.pick([undefined, 'one', 'own', 'own'])
  const kv = await nodeWithDatabases(password === undefined ? {} : {password})
  const mover = Object.assign(new Mover(kv.address.port), {password})
  // A password of kv's own that the old server lacks is the operator's choice.
  const isOwn = (gain: string): boolean =>
    gain.startsWith('default:one') && !allowed.some((one) => one.startsWith('default:one'))
  const compare = async (isDone: boolean): Promise<void> => {
    // Until the cutover CONFIG is about kv, and does not reach the data that counts.
    const gains = (await gainsAt([kv.plain, kv.address.port], allowed)).filter(
      (one) => isDone || !one.includes('CONFIG'),
    )
    expect(
      gains.filter((gain) => password !== 'one' || !isOwn(gain)),
      `${files}kv: ${password}`,
    ).toEqual([])
    counts.compared++
  }
  const confirm = (text: string): Promise<void> => Promise.reject(new KvError('E_REFUSED', text))
  try {
    await mover.follow(urlOf(redis.port, 'mover:moving@'), {confirm})
    await compare(false)
    await mover.cutover({confirm, fences: false})
    await compare(true)
  } catch (error) {
    if (!(error instanceof KvError)) throw error
    counts.stopped++
    expect(`${error.code} ${error.message}`).toMatch(/^E_REFUSED .*(user default|removed or renamed)/)
  }
})
