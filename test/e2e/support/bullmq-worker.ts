/**
 * A worker of bullmq in a process of its own, for a test to kill: `bullmq-worker.ts PORT...`. It prints the id of each
 * job that it begins.
 */
import {writeSync} from 'node:fs'
import {setTimeout as sleep} from 'node:timers/promises'
import {Worker} from 'bullmq'
import {Cluster, Redis} from 'ioredis'

export const QUEUE = '{mail}'

/** A client that tries until it is answered, as bullmq wants it. */
export function patientClient(ports: readonly number[]): Redis | Cluster {
  const nodes = ports.map((port) => ({host: '127.0.0.1', port}))
  const redisOptions = {maxRetriesPerRequest: null}
  const client =
    nodes.length === 1
      ? new Redis({...nodes[0], ...redisOptions})
      : new Cluster(nodes, {redisOptions, maxRedirections: 1000})
  client.on('error', () => undefined)
  return client
}

if (import.meta.main) {
  const connection = patientClient(process.argv.slice(2).map(Number))
  const options = {
    connection,
    concurrency: 5,
    lockDuration: 2000,
    stalledInterval: 1000,
    maxStalledCount: 100,
    runRetryDelay: 200,
  }
  const worker = new Worker(
    QUEUE,
    async ({id}) => {
      writeSync(1, `${id}\n`)
      await sleep(100)
    },
    options,
  )
  worker.on('error', (error) => console.error(error.message))
}
