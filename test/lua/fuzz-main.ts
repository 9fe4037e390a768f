/**
 * `npm run fuzz:scripts [count] [first seed]`: so many random programs beside lua5.1, and as many scripts beside
 * redis-server.
 */
import {startRedis} from '../support/redis.ts'
import {differencesFromLua} from './beside-lua.ts'
import {differencesFromRedis} from './beside-redis.ts'
import type {Difference} from './beside-lua.ts'

const BATCH = 1000
const SHOWN_MAX = 20
const [count = 200_000, firstSeed = 1] = process.argv.slice(2).map(Number)

async function compare(name: string, batch: (seed: number, i: number) => Promise<Difference[]>): Promise<void> {
  const found: Difference[] = []
  for (let i = 0; i * BATCH < count; i++) found.push(...(await batch(firstSeed + i * BATCH, i)))
  found.sort((a, b) => a.source.length - b.source.length)
  for (const difference of found.slice(0, SHOWN_MAX)) console.log(JSON.stringify(difference))
  console.log(`${name}: ${found.length} of ${count} differ`)
  if (found.length > 0) process.exitCode = 1
}

await compare('lua5.1', async (seed) => differencesFromLua(seed, BATCH))
const redis = await startRedis()
await compare('redis-server', (seed, i) => differencesFromRedis(redis.port, seed, BATCH, i % 2 === 0 ? 2 : 3)).finally(
  () => redis.stop(),
)
