/**
 * Applications that know no cluster share the spread database through the proxy, with their defaults, while a node
 * joins and nodes are killed. `KV_TEST_KILLS=20` kills more of them.
 *
 * @module-tag release
 */
import {expect, onTestFinished, test} from 'vitest'
import {ProxyProcess} from '../../proxy/proxy-process.ts'
import {needsPrograms} from '../../support/programs.ts'
import {Application} from '../applications/application.ts'
import {RECIPES} from '../applications/recipes.ts'
import {Trial} from './support.ts'

const KILLS = Number(process.env['KV_TEST_KILLS'] ?? 2)
/** RQ's worker forks for each job, and falls behind a faster producer. */
const PAUSE_MS = 500
const {celery, sidekiq, rq, bullmq, langChain, langGraph, djangoSessions, laravel, djangoCache} = RECIPES
const USED = [celery, sidekiq, rq, bullmq, langChain, langGraph, djangoSessions, laravel, djangoCache]

test(
  'applications see no error, and each of their writes is there once',
  {timeout: 300_000 + KILLS * 60_000},
  async () => {
    needsPrograms(...USED.flatMap(({needs}) => needs))
    const {cluster} = await Trial.start({spread: 0}, 2)
    const proxy = await ProxyProcess.start(cluster.nodes.map(({standalonePort}) => standalonePort))
    const applications = USED.map((recipe) => new Application(recipe, `redis://127.0.0.1:${proxy.port}/0`, PAUSE_MS))
    onTestFinished(async () => void (await Promise.all([proxy, ...applications].map((one) => one.stop()))))
    const allGoOn = (): Promise<unknown> => Promise.all(applications.map((one) => one.goesOn()))
    await allGoOn()
    await cluster.add({standalonePort: 0})
    for (let kill = 0; kill < KILLS; kill++) {
      const node = cluster.nodes[kill % 3]!
      await cluster.settled(2)
      await node.kill()
      await allGoOn()
      await node.start(cluster.ports)
    }
    for (const application of applications) {
      await application.finish()
      expect(application.lines('errors'), application.name).toEqual([])
      // Celery's producer waits for its worker with the job -1.
      const done = application.lines('done').filter((number) => number !== '-1')
      expect(done.sort(), application.name).toEqual(application.lines('acknowledged').sort())
    }
  },
)
