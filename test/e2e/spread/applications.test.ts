/**
 * Applications that know no cluster share the spread database, while a node joins, one stops and one is killed.
 *
 * @module-tag release
 */
import {expect, onTestFinished, test} from 'vitest'
import {needsPrograms} from '../../support/programs.ts'
import {Application, type Recipe} from '../applications/application.ts'
import {Trial} from './support.ts'

const PYTHON = '/usr/bin/python3'
const RECIPES: readonly Recipe[] = [
  {name: "Django's sessions", needs: ['python3-django-redis'], producer: [PYTHON, 'django_sessions.py']},
  {
    name: "Laravel's cache and rate limiters",
    needs: ['php-illuminate-cache', 'php-redis'],
    producer: ['php', 'laravel_cache.php'],
  },
  {
    name: 'BullMQ',
    needs: [],
    producer: [process.execPath, 'bullmq-jobs.ts'],
    worker: [process.execPath, 'bullmq-jobs.ts', 'worker'],
  },
  // It empties the database at its end.
  {name: "Django's cache", needs: ['python3-django-redis'], producer: [PYTHON, 'django_cache.py']},
]

test('applications see no error, and each of their writes is there once', {timeout: 400_000}, async () => {
  needsPrograms(...RECIPES.flatMap(({needs}) => needs))
  const trial = await Trial.start({spread: 0})
  const {cluster} = trial
  await trial.succeed('config', 'set', 'spread-transactions', 'split')
  const applications = RECIPES.map((recipe) => new Application(recipe, `redis://127.0.0.1:${trial.port}/0`))
  onTestFinished(async () => void (await Promise.all(applications.map((one) => one.stop()))))
  const allGoOn = (): Promise<unknown> => Promise.all(applications.map((one) => one.goesOn()))
  await allGoOn()
  await cluster.add({standalonePort: 0})
  await cluster.settled(2)
  await allGoOn()
  await cluster.nodes[1]!.stop()
  await cluster.settled(2)
  await cluster.nodes[2]!.kill()
  await allGoOn()
  for (const application of applications) {
    await application.finish()
    expect(application.lines('errors'), application.name).toEqual([])
    expect(application.lines('done').sort(), application.name).toEqual(application.lines('acknowledged').sort())
  }
})
