/** The applications of this folder. They run as they come, with no setting for kv. */
import type {Recipe} from './application.ts'

const PYTHON = '/usr/bin/python3'
const NODE = process.execPath

export const RECIPES = {
  celery: {
    name: 'Celery',
    needs: ['python3-celery', 'python3-redis'],
    producer: [PYTHON, 'celery_jobs.py'],
    worker: [PYTHON, '-m', 'celery', '-A', 'celery_jobs', 'worker', '--pool', 'solo'],
  },
  sidekiq: {
    name: 'Sidekiq',
    needs: ['sidekiq'],
    producer: ['ruby', 'sidekiq_jobs.rb'],
    worker: ['sidekiq', '-r', './sidekiq_jobs.rb', '-c', '2'],
  },
  rq: {
    name: 'RQ',
    needs: ['python3-rq'],
    producer: [PYTHON, 'rq_jobs.py'],
    worker: [PYTHON, '-c', 'from rq.cli import main; main()', 'worker'],
  },
  bullmq: {name: 'BullMQ', needs: [], producer: [NODE, 'bullmq-jobs.ts'], worker: [NODE, 'bullmq-jobs.ts', 'worker']},
  /** It empties its database at its end. */
  djangoCache: {name: "Django's cache", needs: ['python3-django-redis'], producer: [PYTHON, 'django_cache.py']},
  djangoSessions: {
    name: "Django's sessions",
    needs: ['python3-django-redis'],
    producer: [PYTHON, 'django_sessions.py'],
  },
  laravel: {
    name: "Laravel's cache and rate limiters",
    needs: ['php-illuminate-cache', 'php-redis'],
    producer: ['php', 'laravel_cache.php'],
  },
  /** Sidekiq brings Ruby and its client. */
  fragments: {name: 'a cache of MSET and MGET', needs: ['sidekiq'], producer: ['ruby', 'fragment_cache.rb']},
  redisPy: {name: 'redis-py', needs: ['python3-redis'], producer: [PYTHON, 'plain_redis.py']},
  ioredis: {name: 'ioredis', needs: [], producer: [NODE, 'node-client.ts', 'ioredis']},
  nodeRedis: {name: 'node-redis', needs: [], producer: [NODE, 'node-client.ts', 'node-redis']},
  langChain: {name: 'LangChain', needs: [], producer: [NODE, 'langchain-notes.ts']},
  langGraph: {name: 'LangGraph', needs: [], producer: [NODE, 'langgraph-agent.ts']},
} satisfies Record<string, Recipe>
