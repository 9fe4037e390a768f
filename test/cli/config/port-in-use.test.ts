/**
 * A first start beside a Redis that still runs.
 *
 * @module-tag release
 */
import {once} from 'node:events'
import {appendFileSync, readFileSync} from 'node:fs'
import {createServer, type AddressInfo} from 'node:net'
import {expect, onTestFinished, test} from 'vitest'
import {connectTo} from '../../node/live-node.ts'
import {REPO_ROOT} from '../../support/paths.ts'
import {kv} from '../kv-command.ts'
import {folderWith, startFrom} from './support.ts'

test.each(['standalone-port', 'peer-port', 'admin-port', 'sentinel-port'])(
  'a start that finds its %s in use applies nothing, so the next one may have other settings',
  async (name) => {
    const other = createServer().listen(0, '127.0.0.1')
    onTestFinished(() => void other.close())
    await once(other, 'listening')
    const {port} = other.address() as AddressInfo
    const text = `dir @\nstandalone-port 0\n${name} ${port}\nuser first on\nappendfsync always\n`
    const folder = folderWith({'redis.conf': text, 'dump.rdb': readFileSync(`${REPO_ROOT}test/rdb/redis-7.0.rdb`)})
    const load = ['--load', `${folder}/dump.rdb`]
    const failed = await kv(['node', 'start', '--config', `${folder}/redis.conf`, '--port', '0', ...load])
    expect(failed.exit).toBe(1)
    expect(failed.stderr).toContain(`${port} is in use on 127.0.0.1 (--${name} comes from ${folder}/redis.conf line 3)`)
    const checked = await kv(['node', 'start', '--config', `${folder}/redis.conf`, '--check-config'])
    expect(checked.stdout).toContain(`loads ${folder}/dump.rdb`)

    await once(other.close(), 'close')
    appendFileSync(`${folder}/redis.conf`, 'user second on\nappendfsync everysec\n')
    const client = await connectTo((await startFrom(folder, ...load)).standalonePort)
    expect(await client.call('ACL', 'USERS')).toContain('second')
    expect(await client.call('CONFIG', 'GET', 'appendfsync')).toContain('everysec')
    expect(await client.call('DBSIZE')).toMatch(/^:[1-9]/)
  },
)
