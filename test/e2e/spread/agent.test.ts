/**
 * LangGraph agents behind the proxy, in the spread database and in an ordinary one.
 *
 * @module-tag release
 */
import {expect, onTestFinished, test} from 'vitest'
import {ProxyProcess} from '../../proxy/proxy-process.ts'
import {Application} from '../applications/application.ts'
import {Trial} from './support.ts'

test('when each node is killed in turn, no call fails and no checkpoint is lost', {timeout: 600_000}, async () => {
  const trial = await Trial.start({spread: 0})
  const {cluster} = trial
  await trial.succeed('config', 'set', 'spread-transactions', 'split')
  const proxy = await ProxyProcess.start(cluster.nodes.map(({standalonePort}) => standalonePort))
  const recipe = {name: 'LangGraph', needs: [], producer: [process.execPath, 'langgraph-agent.ts']} as const
  const agents = [0, 1].map((database) => new Application(recipe, `redis://127.0.0.1:${proxy.port}/${database}`))
  onTestFinished(async () => void (await Promise.all([proxy, ...agents].map((one) => one.stop()))))
  const allGoOn = (): Promise<unknown> => Promise.all(agents.map((one) => one.goesOn()))
  await allGoOn()
  for (const node of cluster.nodes) {
    await node.kill()
    await allGoOn()
    await node.start(cluster.ports)
    await cluster.settled(2)
  }
  for (const agent of agents) {
    await agent.finish()
    expect(agent.lines('errors')).toEqual([])
  }
})
