/**
 * Applications that know no cluster, as they come, each with a database of its own. All are connected to one node of
 * three, while their databases are moved and their master is stopped and killed. That node stays: a reply that is lost
 * on a worker's own socket is lost with any server.
 *
 * @module-tag ci
 */
import {afterAll, beforeAll, expect, test} from 'vitest'
import {tagBucket} from '../../../src/base/database-tag.ts'
import {moveBuckets} from '../../../src/cli/buckets/move.ts'
import {hasProgram, needsPrograms} from '../../support/programs.ts'
import {ProcessCluster, type NodeProcess} from '../support/processes.ts'
import {Application} from './application.ts'
import {RECIPES as ALL} from './recipes.ts'

const RECIPES = [
  ALL.celery,
  ALL.sidekiq,
  ALL.rq,
  ALL.djangoCache,
  ALL.fragments,
  ALL.redisPy,
  ALL.ioredis,
  ALL.nodeRedis,
]

let cluster: ProcessCluster | undefined
const applications: Application[] = []

async function allGoOn(): Promise<void> {
  await Promise.all(applications.map((application) => application.goesOn()))
}

async function moveAllTo(nodes: ProcessCluster, {port}: NodeProcess): Promise<void> {
  await nodes.linked(async (link) => {
    const toId = (await link.state()).members.find((member) => member.port === port)!.id
    const buckets = RECIPES.map((_, db) => tagBucket(db)).sort((a, b) => a - b)
    const {signal} = new AbortController()
    const {blocked} = await moveBuckets({link, buckets, toId, timeoutMs: 60_000, signal, onProgress: () => undefined})
    expect(blocked).toEqual([])
  })
  await allGoOn()
}

beforeAll(async () => {
  const nodes = (cluster = await ProcessCluster.start(3, {standalonePort: 0}))
  await nodes.settled(2)
  const [entry, stopped, killed] = nodes.nodes as [NodeProcess, NodeProcess, NodeProcess]
  const {members} = await nodes.linked((link) => link.state())
  const port = members.find((member) => member.port === entry.port)!.standalonePort!
  for (const [db, recipe] of RECIPES.entries())
    if (recipe.needs.every(hasProgram)) applications.push(new Application(recipe, `redis://127.0.0.1:${port}/${db}`))
  await allGoOn()
  await moveAllTo(nodes, entry)
  await moveAllTo(nodes, stopped)
  expect(await stopped.stop()).toBe(0)
  await stopped.start(nodes.ports)
  await nodes.settled(2)
  await moveAllTo(nodes, killed)
  expect(applications.flatMap((application) => application.lines('errors'))).toEqual([])
  await killed.kill()
  await allGoOn()
}, 300_000)

afterAll(async () => {
  await Promise.all(applications.map((application) => application.stop()))
  await cluster?.stop()
})

test.each(RECIPES)('$name sees no error, and loses nothing that was acknowledged', async ({name, needs}) => {
  needsPrograms(...needs)
  const application = applications.find((one) => one.name === name)!
  await application.finish()
  expect(application.lines('errors')).toEqual([])
})
