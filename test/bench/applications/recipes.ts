/** The applications of the comparison. Each library gets its address and no other option, unless its row says so. */
import {join} from 'node:path'
import {APPLICATION_TOOLS} from '../../support/paths.ts'
import {prepareGitea} from './gitea.ts'
import type {Programs, Recipe} from './subject.ts'

const PYTHON = '/usr/bin/python3'
const GLIDE = [process.execPath, 'glide-counter.ts', join(APPLICATION_TOOLS, 'package.json')] as const
const TOOLS = 'the tools of .ci/application-tools'

/** Its default timeout of 250 ms is shorter than a failover. */
export const IMPATIENT = 'valkey-glide'

export const SOCKET_IO: readonly Recipe[] = [
  {name: 'Socket.IO', needs: [], prepare: () => socketIo()},
  {name: 'Socket.IO, sharded adapter', needs: [], lacksSentinel: true, prepare: () => socketIo('sharded')},
]

/** The position is the number of the database. */
export const RECIPES: readonly Recipe[] = [
  {
    name: "Django's cache",
    needs: ['python3-django-redis'],
    prepare: () => ({producer: [PYTHON, 'django_counter.py']}),
  },
  {
    name: 'Celery',
    needs: ['python3-celery', 'python3-redis'],
    prepare: () => ({
      producer: [PYTHON, 'celery_tasks.py'],
      worker: [PYTHON, '-m', 'celery', '-A', 'celery_tasks', 'worker'],
    }),
  },
  {
    name: 'Sidekiq',
    needs: ['sidekiq'],
    prepare: () => ({producer: ['ruby', 'sidekiq_jobs.rb'], worker: ['sidekiq', '-r', './sidekiq_jobs.rb']}),
  },
  {
    name: 'BullMQ',
    needs: [],
    prepare: () => ({
      producer: [process.execPath, 'bullmq-jobs.ts', 'producer'],
      worker: [process.execPath, 'bullmq-jobs.ts', 'worker'],
    }),
  },
  {name: 'Gitea', needs: [TOOLS, 'git'], prepare: prepareGitea},
  {name: IMPATIENT, needs: [TOOLS], lacksSentinel: true, prepare: () => ({producer: GLIDE})},
  {
    name: 'valkey-glide, requestTimeout 2 s',
    needs: [TOOLS],
    lacksSentinel: true,
    prepare: () => ({producer: [...GLIDE, '2000']}),
  },
  ...SOCKET_IO,
]

function socketIo(...args: string[]): Programs {
  const program = [process.execPath, 'socket-io.ts'] as const
  return {producer: [...program, 'producer', ...args], worker: [...program, 'worker', ...args], isBroadcast: true}
}
