/**
 * `bullmq-jobs.ts producer|worker`. An `error` event only tells of a lost connection, so it is printed and not counted.
 */
import {Queue, Worker} from 'bullmq'
import {note, produce} from '../../../e2e/applications/journal.ts'
import {connection} from './ioredis-options.ts'

interface Data {
  readonly number: number
}

if (process.argv[2] === 'worker') {
  new Worker<Data>('jobs', ({data}) => Promise.resolve(note('done', data.number)), {connection})
    .on('failed', (_, error) => note('errors', `a job failed: ${error.message}`))
    .on('error', console.error)
} else {
  const queue = new Queue<Data>('jobs', {connection}).on('error', console.error)
  await produce((number) => queue.add('work', {number}))
  await queue.close()
}
