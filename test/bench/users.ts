/**
 * What users and TLS cost, in CPU for each operation. Users are compared on one process, so that only the login
 * differs.
 */
import {Authority, tlsFlags} from '../support/certificates.ts'
import {freePort} from '../support/ports.ts'
import {kvProgram, requirePeer} from './programs.ts'
import {printTable} from './report.ts'
import {ask, withServers, type Server} from './server.ts'
import {cpuRows, type Way} from './ways.ts'
import type {PartOptions} from './options.ts'

const RULES = ['on', '>pw', '~session:*', '%R~stock:*', '~key:*', '+@all', '-@dangerous']

function wayTo({name, clusterPort, pid}: Server): Way {
  return {name, port: clusterPort, pids: [pid]}
}

function table(title: string, ways: readonly Way[], rounds = 7): void {
  printTable(title, ['', ...ways.map(({name}) => name)], cpuRows(ways, rounds))
}

export function runUsers({rounds}: PartOptions): Promise<void> {
  return withServers(async (start) => {
    const ways: Way[] = []
    for (const program of [kvProgram(), requirePeer('Redis')]) {
      const way = wayTo(await start(program))
      await ask(way.port, 'ACL', 'SETUSER', 'app', ...RULES)
      ways.push(way, {...way, name: `${way.name}, user`, flags: ['--user', 'app', '-a', 'pw']})
    }
    table('A user with three key patterns, of which the last matches; wanted: 1.05 of kv without', ways, rounds)
  })
}

export function runTls({rounds}: PartOptions): Promise<void> {
  return withServers(async (start) => {
    const [files, port] = [new Authority().node(), await freePort()]
    const keys = ['--tls-cert-file', files.cert, '--tls-key-file', files.key, '--tls-auth-clients', 'no']
    const redis = await start(requirePeer('Redis'), {flags: ['--tls-port', `${port}`, ...keys]})
    const kv = await start(kvProgram(), {flags: tlsFlags(files)})
    const flags = ['--tls', '--cacert', files.ca]
    const ways = [{...wayTo(redis), port}, wayTo(kv)].map((way) => ({...way, flags}))
    table('TLS; wanted: 1.1 of Redis', ways, rounds)
  })
}
