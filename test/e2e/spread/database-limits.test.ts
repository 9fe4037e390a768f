/**
 * A cache with a limit of its own beside a queue, on three nodes.
 *
 * @module-tag ci
 */
import {join} from 'node:path'
import {expect, test} from 'vitest'
import {noise} from '../../support/sample-values.ts'
import {tempDir} from '../../support/temp.ts'
import {waitFor} from '../../support/wait.ts'
import {Trial} from './support.ts'
import type {DatabaseFacts} from '../../../src/cli/database/database-list.ts'

const MB = 1024 * 1024

async function factsOf(trial: Trial): Promise<DatabaseFacts[]> {
  return (JSON.parse(await trial.succeed('database', 'list', '--json')) as {databases: DatabaseFacts[]}).databases
}

test('the cache stays at its limit, the jobs stay, and a backup has the settings', {timeout: 120_000}, async () => {
  const trial = await Trial.start({spread: 0})
  await trial.send('SELECT 1', 'RPUSH jobs a b c')
  const risky = await trial.run('config', 'set', 'maxmemory-policy', 'allkeys-random')
  expect(risky.stdout + risky.stderr).toContain('db1')
  await trial.succeed('config', 'set', 'maxmemory-policy', 'noeviction')
  expect(await trial.succeed('database', 'set', 0, '--max-memory', '3mb', '--policy', 'allkeys-lru')).toBe(
    'db0: limit 3.00 MB, policy allkeys-lru\n',
  )
  await trial.send('SET kept 1', 'BLESS SET kept NO-EVICT')
  const value = Buffer.from(noise(2_000), 'latin1')
  await trial.send(...Array.from({length: 4_000}, (_, i) => ['SET', `page:${i}`, value]))
  await waitFor('the cache is at its limit', async () => (await factsOf(trial))[0]!.bytes! < 3.3 * MB)
  const [cache, queue] = await factsOf(trial)
  expect(cache).toMatchObject({maxBytes: 3 * MB, policy: 'allkeys-lru', evictions: 4_001 - cache!.keys!})
  expect(cache!.bytes).toBeGreaterThan(2.5 * MB)
  expect(queue).toMatchObject({keys: 1, policy: 'noeviction', evictions: 0})

  const backup = join(tempDir('limits').path, 'backup')
  await trial.succeed('backup', backup)
  const restored = await Trial.start({}, 1)
  await restored.succeed('restore', backup)
  expect((await factsOf(restored))[0]).toMatchObject({maxBytes: 3 * MB, policy: 'allkeys-lru'})
  expect(await restored.send('BLESS GET kept')).toEqual(['NO-EVICT'])
})
