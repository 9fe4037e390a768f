/** twemproxy before one server, as a yardstick. Debian's package is nutcracker. */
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
  serverPort: number,
): Promise<Pick<Server, 'name' | 'port' | 'pid' | 'stop'> | null> {
  if (spawnSync('nutcracker', ['-V']).error) return null
  const folder = tempDir('proxy')
  const [port, file] = [await freePort(), join(folder.path, 'proxy.yml')]
  writeFileSync(
    file,
    `pool:\n  listen: 127.0.0.1:${port}\n  redis: true\n  servers:\n    - 127.0.0.1:${serverPort}:1\n`,
  )
  const child = startChild('nutcracker', ['-c', file, '-v', '0', '-a', '127.0.0.1', '-s', `${await freePort()}`])
  await waitFor('the proxy', () => withConnection(port, (client) => client.call('PING')).catch(() => false))
  return {name: 'twemproxy', port, pid: child.pid, stop: () => child.stop().then(() => folder.remove())}
}
