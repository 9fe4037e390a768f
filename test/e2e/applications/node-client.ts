/** As plain_redis.py, with ioredis or node-redis. */
import {note, produce, REDIS_URL as url} from './journal.ts'

interface Numbers {
  add(number: string): Promise<unknown>
  all(): Promise<string[]>
  close(): Promise<unknown>
}

async function withIoredis(): Promise<Numbers> {
  const {Redis} = await import('ioredis')
  const redis = new Redis(url).on('error', (error) => note('errors', error))
  return {
    add: (number) => redis.multi().rpush('numbers', number).incr('count').exec(),
    all: () => redis.lrange('numbers', 0, -1),
    close: () => redis.quit(),
  }
}

async function withNodeRedis(): Promise<Numbers> {
  const {createClient} = await import('redis')
  const redis = await createClient({url})
    .on('error', (error) => note('errors', error))
    .connect()
  return {
    add: (number) => redis.multi().rPush('numbers', number).incr('count').exec(),
    all: () => redis.lRange('numbers', 0, -1),
    close: () => redis.close(),
  }
}

const numbers = await (process.argv[2] === 'ioredis' ? withIoredis() : withNodeRedis())
await produce((number) => numbers.add(String(number)))
for (const number of await numbers.all()) note('done', number)
await numbers.close()
