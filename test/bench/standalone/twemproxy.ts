/** twemproxy before some servers, as a yardstick. Debian's package is nutcracker. */
import {spawnSync} from 'node:child_process'
import {writeFileSync} from 'node:fs'
import {join} from 'node:path'
import {startChild} from '../../support/child.ts'
import {freePort} from '../../support/ports.ts'
import {withConnection} from '../../support/raw-connection.ts'
import {tempDir} from '../../support/temp.ts'
import {waitFor} from '../../support/wait.ts'
import type {Server} from '../server.ts'

/** Null: twemproxy is not installed. */
export async function startTwemproxy(
  ...serverPorts: number[]
): Promise<Pick<Server, 'name' | 'port' | 'pid' | 'stop'> | null> {
  if (spawnSync('nutcracker', ['-V']).error) return null
  const folder = tempDir('proxy')
  const [port, file] = [await freePort(), join(folder.path, 'proxy.yml')]
  const servers = serverPorts.map((one) => `    - 127.0.0.1:${one}:1\n`).join('')
  writeFileSync(file, `pool:\n  listen: 127.0.0.1:${port}\n  redis: true\n  hash: murmur\n  servers:\n${servers}`)
  const child = startChild('nutcracker', ['-c', file, '-v', '0', '-a', '127.0.0.1', '-s', `${await freePort()}`])
  await waitFor('the proxy', () => withConnection(port, (client) => client.call('PING')).catch(() => false))
  return {name: 'twemproxy', port, pid: child.pid, stop: () => child.stop().then(() => folder.remove())}
}
