/** What a user's rules cost, in CPU for each operation. The same process is measured with and without the login. */
import {kvProgram, requirePeer} from './programs.ts'
import {printTable} from './report.ts'
import {ask, withServers, type Server} from './server.ts'
import {cpuRows, type Way} from './ways.ts'
import type {PartOptions} from './options.ts'

const RULES = ['on', '>pw', '~session:*', '%R~stock:*', '~key:*', '+@all', '-@dangerous']

function wayTo({name, clusterPort, pid}: Server): Way {
  return {name, port: clusterPort, pids: [pid]}
}

export function runUsers({rounds = 7}: PartOptions): Promise<void> {
  return withServers(async (start) => {
    const ways: Way[] = []
    for (const program of [kvProgram(), requirePeer('Redis')]) {
      const way = wayTo(await start(program))
      await ask(way.port, 'ACL', 'SETUSER', 'app', ...RULES)
      ways.push(way, {...way, name: `${way.name}, user`, flags: ['--user', 'app', '-a', 'pw']})
    }
    const title = 'A user with three key patterns, of which the last matches; wanted: 1.05 of kv without'
    printTable(title, ['', ...ways.map(({name}) => name)], cpuRows(ways, rounds))
  })
}
