/**
 * What users and TLS cost: `npm run bench:security -- [rounds] [users|tls]`. CPU per operation; the servers take turns on one core, the load has the other.
 * Users are compared on one process, so that nothing but the login differs.
 */
import {spawnSync} from 'node:child_process'
import {join} from 'node:path'
import {Authority, tlsFlags} from '../support/certificates.ts'
import {startChild} from '../support/child.ts'
import {callOnce} from '../support/database-nodes.ts'
import freshBuild from '../support/runner/fresh-build.ts'
import {REPO_ROOT} from '../support/paths.ts'
import {waitFor} from '../support/wait.ts'
import {printTable} from './cluster/report.ts'
import {freePort, SERVER_CORE} from './processes.ts'
import {cpuRows, type Way} from './ways.ts'

const [rounds = '7', part] = process.argv.slice(2)
const RULES = ['on', '>pw', '~session:*', '%R~stock:*', '~key:*', '+@all', '-@dangerous']

freshBuild()
const files = new Authority().node()
const [kvPort, redisPort, redisTlsPort] = [await freePort(), await freePort(), await freePort()]
const kv = startChild(join(REPO_ROOT, 'bin/kv'), ['node', 'start', '--port', `${kvPort}`, ...tlsFlags(files)])
const redis = startChild('redis-server', [
  ...['--port', `${redisPort}`, '--tls-port', `${redisTlsPort}`, '--bind', '127.0.0.1', '--save', ''],
  ...['--tls-cert-file', files.cert, '--tls-key-file', files.key, '--tls-auth-clients', 'no'],
])

function table(title: string, ways: readonly Way[]): void {
  printTable(title, ['', ...ways.map(({name}) => name)], cpuRows(ways, Number(rounds)))
}

try {
  for (const port of [kvPort, redisPort])
    await waitFor('a server', () => callOnce(port, 'ACL', 'SETUSER', 'app', ...RULES).catch(() => false))
  for (const {pid} of [kv, redis]) spawnSync('taskset', ['-acp', SERVER_CORE, `${pid}`])
  const ours = {port: kvPort, pids: [kv.pid]}
  const theirs = {port: redisPort, pids: [redis.pid]}
  const login = ['--user', 'app', '-a', 'pw']
  const tls = ['--tls', '--cacert', files.ca]
  if (part !== 'tls') {
    table('A user with three patterns of keys, of which the last fits; wanted: 1.05 of kv without', [
      {name: 'kv', ...ours},
      {name: 'kv, user', ...ours, flags: login},
      {name: 'redis', ...theirs},
      {name: 'redis, user', ...theirs, flags: login},
    ])
  }
  if (part !== 'users') {
    table('TLS; wanted: 1.1 of redis', [
      {name: 'redis, TLS', ...theirs, port: redisTlsPort, flags: tls},
      {name: 'kv, TLS', ...ours, flags: tls},
    ])
  }
} finally {
  await Promise.all([kv.stop(), redis.stop()])
}
