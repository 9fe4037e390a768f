/** As plain_redis.py, with ioredis or node-redis. */
import {appendFileSync, existsSync} from 'node:fs'
import {join} from 'node:path'
import {setTimeout as sleep} from 'node:timers/promises'

interface Numbers {
  add(number: string): Promise<unknown>
  all(): Promise<string[]>
  close(): Promise<unknown>
}

const url = process.env['REDIS_URL']!
const path = (name: string): string => join(process.env['JOURNAL']!, name)
const note = (name: string, what: unknown): void => appendFileSync(path(name), `${String(what)}\n`)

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
for (let number = 0; !existsSync(path('stop')); number++) {
  await numbers.add(String(number)).then(
    () => note('acknowledged', number),
    (error: unknown) => note('errors', error),
  )
  await sleep(100)
}
for (const number of await numbers.all()) note('done', number)
await numbers.close()
