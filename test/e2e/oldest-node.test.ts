/**
 * A cluster and the CLI on an early release of the Node.js that package.json requires. `.ci/run` installs it.
 *
 * @module-tag ci
 */
import {readFileSync} from 'node:fs'
import {join} from 'node:path'
import {expect, onTestFinished, test} from 'vitest'
import {VersionedNode} from '../released/program.ts'
import {run} from '../support/child.ts'
import {REPO_ROOT} from '../support/kv.ts'
import {freePort} from '../support/ports.ts'
import {needsPrograms} from '../support/programs.ts'
import {tempDir} from '../support/temp.ts'
import {ProcessCluster} from './support/processes.ts'

const LAUNCHER = join(REPO_ROOT, 'bin/run.js')
const {engines} = JSON.parse(readFileSync(join(REPO_ROOT, 'package.json'), 'utf8')) as {engines: {node: string}}

test('three nodes serve statistics, scripts and a backup', async () => {
  needsPrograms('the oldest Node.js, in KV_TESTS_OLDEST_NODE')
  const oldest = process.env['KV_TESTS_OLDEST_NODE']!
  expect((await run(oldest, ['--version'])).stdout).toBe(`v${engines.node.slice(2)}.1.0\n`)
  const {path} = tempDir('oldest')
  const nodes = new ProcessCluster()
  onTestFinished(() => nodes.stop())
  for (const name of ['a', 'b', 'c']) {
    const command = [LAUNCHER, 'node', 'start', '--data-dir', join(path, name)]
    await nodes.adopt(new VersionedNode(await freePort(), oldest, command))
  }
  await nodes.settled(2)
  const kv = async (...args: string[]): Promise<string> => {
    const {exit, stdout, stderr} = await run(oldest, [LAUNCHER, ...args], {
      env: {KV_NODE: `127.0.0.1:${nodes.ports[1]}`},
    })
    expect(exit, stderr).toBe(0)
    return stdout
  }
  expect(await kv('exec', 'INFO')).toContain('used_cpu_user_main_thread')
  expect(await kv('exec', 'EVAL', "for i = 1, 100000 do end return redis.call('incr', KEYS[1])", '1', 'n')).toBe('1\n')
  await kv('cluster', 'check')
  await kv('backup', join(path, 'backup'))
  await kv('log', 'verify', join(path, 'backup'))
})
