/** BullMQ: the producer, or with `worker` the worker. */
import {Queue, Worker} from 'bullmq'
import {Redis} from 'ioredis'
import {note, produce, REDIS_URL} from './journal.ts'

const QUEUE = 'mail'
const connection = new Redis(REDIS_URL, {maxRetriesPerRequest: null}).on('error', (error) => note('errors', error))

if (process.argv[2] === 'worker') {
  const worker = new Worker<number>(QUEUE, async ({data}) => note('done', data), {connection})
  worker.on('error', (error) => note('errors', error))
} else {
  const queue = new Queue<number>(QUEUE, {connection})
  await produce((number) => queue.add('send', number))
  await queue.close()
  await connection.quit()
}
