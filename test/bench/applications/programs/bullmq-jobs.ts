/** `bullmq-jobs.ts producer|worker`. An `error` event only tells of a lost connection, so it is printed and not counted. */
import {Queue, Worker} from 'bullmq'
import {note, produce, REDIS_URL} from '../../../e2e/applications/journal.ts'

interface Data {
  readonly number: number
}

const {hostname, port, pathname} = new URL(REDIS_URL)
const sentinels = process.env['SENTINEL_PORTS']!.split(' ').map((one) => ({host: '127.0.0.1', port: Number(one)}))
const server = port === '' ? {name: hostname, sentinels} : {host: hostname, port: Number(port)}
const connection = {...server, db: Number(pathname.slice(1))}

if (process.argv[2] === 'worker') {
  new Worker<Data>('jobs', ({data}) => Promise.resolve(note('done', data.number)), {connection})
    .on('failed', (_, error) => note('errors', `a job failed: ${error.message}`))
    .on('error', console.error)
} else {
  const queue = new Queue<Data>('jobs', {connection}).on('error', console.error)
  await produce((number) => queue.add('work', {number}))
  await queue.close()
}
