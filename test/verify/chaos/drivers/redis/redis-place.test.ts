/** What a redis-server is told, with a program in its place that only writes it down. */
import {chmodSync, readFileSync, writeFileSync} from 'node:fs'
import {isAbsolute, join, relative} from 'node:path'
import {expect, onTestFinished, test} from 'vitest'
import {Processes} from '../../../../../src/verify/chaos/drivers/processes.ts'
import {RedisPlace} from '../../../../../src/verify/chaos/drivers/redis/redis-place.ts'
import {tempDir} from '../../../../support/temp.ts'

test('the folder of a report may be relative: Redis opens its log from its own folder', async () => {
  const {path} = tempDir('redis-place')
  const server = join(path, 'server')
  writeFileSync(server, `#!/bin/sh\necho "$@" > '${path}/told'\nexit 1\n`)
  chmodSync(server, 0o755)
  const folder = relative(process.cwd(), path)
  const processes = new Processes(folder)
  onTestFinished(() => processes.end())
  await processes.begin()
  const ports = {port: 1, ownPort: 1, ownBusPort: 1, busPort: 1}
  const place = new RedisPlace(
    {
      ...{name: 'n1', role: 'data', isSpare: false, folder, patienceMs: 5_000, ...ports},
      ...{
        server,
        source: '127.0.1.1',
        nodeTimeoutMs: undefined,
        now: () => performance.now(),
        crashed: () => undefined,
      },
    },
    processes,
  )
  await expect(place.start(() => [])).rejects.toThrow(/^n1: ended before it was ready/)
  const told = readFileSync(`${path}/told`, 'utf8')
  // Replicas call from other loopback addresses, and no other machine can call.
  expect(told).toContain('--bind 127.0.0.1 --protected-mode no')
  for (const name of ['dir', 'logfile']) expect(isAbsolute(told.split(`--${name} `)[1]!)).toBe(true)
})
