/**
 * What `kv proxy` costs beside twemproxy, before the same node. The proxies have one core; the node and the load share
 * the other.
 */
import {startChild, type Child} from '../../support/child.ts'
import {rssBytes} from '../../support/process-memory.ts'
import {waitFor} from '../../support/wait.ts'
import {LOAD_CORE, SERVER_CORE, cpuUs, pin, redisBenchmark} from '../processes.ts'
import {kvProgram, type Program} from '../programs.ts'
import {printTable} from '../report.ts'
import {withServers, type ServerOptions} from '../server.ts'
import {KEYS, compare, type Way} from '../ways.ts'
import {startTwemproxy} from './twemproxy.ts'
import type {PartOptions} from '../options.ts'

const COMMANDS = [
  ['SET', 'key:__rand_int__', 'v'.repeat(64)],
  ['GET', 'key:__rand_int__'],
  ['INCR', 'n:__rand_int__'],
]
const LOADS = [
  {pipeline: 1, requests: 100_000},
  {pipeline: 16, requests: 1_000_000},
]

export async function startProxy(
  {name, path}: Program,
  nodePort: number,
  children: Child[],
  {flags = [], env = {}}: Pick<ServerOptions, 'flags' | 'env'> = {},
): Promise<Way> {
  const child = startChild(path, ['proxy', '--node', `127.0.0.1:${nodePort}`, '--port', '0', '--json', ...flags], {env})
  children.push(child)
  const port = await waitFor('the proxy', () => /"port":(\d+)/.exec(child.stdout())?.[1])
  return {name: `${name} proxy`, port: Number(port), pids: [child.pid]}
}

export function runProxy({isQuick, rounds = 5, only, before}: PartOptions): Promise<void> {
  return withServers(async (start) => {
    const node = await start(kvProgram(), {cores: LOAD_CORE})
    const twemproxy = await startTwemproxy(node.port)
    const children: Child[] = []
    try {
      const ways: Way[] = twemproxy ? [{...twemproxy, pids: [twemproxy.pid]}] : []
      for (const program of [kvProgram(), ...(before ? [kvProgram(before, 'before')] : [])])
        ways.push(await startProxy(program, node.port, children))
      for (const {pids} of ways) pin(pids[0]!, SERVER_CORE)
      const rows = LOADS.flatMap(({pipeline, requests}) =>
        COMMANDS.map((command) => ({name: `${command[0]} -P ${pipeline}, CPU us`, command, pipeline, requests})),
      )
        .filter(({name}) => only.test(name))
        .map(({name, command, pipeline, requests}) => {
          const count = isQuick ? requests / 5 : requests
          const measure = ({port, pids: [pid]}: Way): number => {
            const began = cpuUs(pid!)
            redisBenchmark(port, count, pipeline, KEYS, command)
            return (cpuUs(pid!) - began) / count
          }
          return [name, ...compare(ways, rounds, measure)]
        })
      const memory = ['RSS, MB', ...ways.map(({pids}) => rssBytes(pids[0]!) / 2 ** 20)]
      const title = twemproxy
        ? 'The proxy alone, with 50 clients; wanted: 1.3 of twemproxy, and 80 MB'
        : 'The proxy alone, with 50 clients. To compare it with twemproxy, install the package nutcracker'
      printTable(title, ['', ...ways.map(({name}) => name)], [...rows, memory])
    } finally {
      await Promise.all([twemproxy?.stop(), ...children.map((child) => child.stop())])
    }
  })
}
