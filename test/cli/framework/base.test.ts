/**
 * @module-tag ci
 */
import {copyFileSync, mkdirSync} from 'node:fs'
import {describe, expect, test} from 'vitest'
import {KV_VERSION} from '../../../src/constants.ts'
import {run} from '../../support/child.ts'
import {REPO_ROOT} from '../../support/kv.ts'
import {tempDir} from '../../support/temp.ts'
import {hasEscapes, kv, kvOnTerminal, shell} from '../kv-command.ts'

describe('unknown commands and missing arguments', () => {
  test('an unknown command exits 127 and names the nearest', async () => {
    const {exit, stdout, stderr} = await kv(['node', 'strat'])
    expect({exit, stdout}).toEqual({exit: 127, stdout: ''})
    expect(stderr).toBe('kv: There is no command "kv node strat". Did you mean `./bin/kv node start`?\n')
  })

  test('a data command is pointed to exec, quoted as it was typed', async () => {
    const {exit, stderr} = await kv(['set', 'user:1', 'a b'])
    expect(exit).toBe(127)
    expect(stderr).toContain("type `./bin/kv exec set user:1 'a b'`.")
  })

  test('an unknown flag exits 2 with one line', async () => {
    const {exit, stderr} = await kv(['node', 'start', '--prot', '7'])
    expect(exit).toBe(2)
    expect(stderr).toBe('kv: Unknown flag --prot. Did you mean --port? See `./bin/kv node start --help`.\n')
  })

  test.each([
    [['node', 'stop'], 'The node is missing.'],
    [['cluster', 'join'], 'The node to add is missing.'],
    [['cluster', 'join', '127.0.0.1:1'], '--to, any node of the cluster, is missing.'],
    [['buckets', 'move'], 'The list of buckets is missing.'],
    [['buckets', 'move', '0-9'], '--to, the node that gets them, is missing.'],
    [['node', 'stop', 'a:1', 'b:2'], 'Unexpected argument: b:2.'],
    [['node', 'stop', 'nowhere:x'], '"nowhere:x" is not an address.'],
    [['node', 'start', '--port', '1e9'], '--port: Expected an integer'],
    [['node', 'start', '--port', '70000'], '--port: Expected an integer less than or equal to 65535'],
    [['node', 'start', '--port'], 'Flag --port expects a value.'],
    [['node', 'start', '--max-memory', 'lots'], '--max-memory wants a size such as 512mb or 2gb, not "lots".'],
    [['node', 'start', '--log-level', 'loud'], 'Expected --log-level=loud to be one of:'],
    [['node', 'start', '--password-file', '/none'], 'The password file /none cannot be read (ENOENT).'],
    [['bench', '--mix', 'get:9,mset'], '"mset" is none of get, set, hget, hset, incr'],
    [['bench', '--seconds', '-5'], 'kv: '],
    [['exec'], 'Missing argument COMMAND.'],
    [['log', 'start'], '--dir is missing.'],
    [['node', 'list', '5'], '"kv node list" takes no argument, but was given "5".'],
    [['exec', 'subscribe', 'a'], 'SUBSCRIBE does not give one reply'],
  ])('kv %j is a usage error', async (args, message) => {
    const {exit, stdout, stderr} = await kv(args)
    expect({exit, stdout}).toEqual({exit: 2, stdout: ''})
    expect(stderr).toContain(message)
    expect(stderr.trimEnd().split('\n')).toHaveLength(1)
  })

  test('errors are objects under --json, on stdout, with the same exit code', async () => {
    const usage = await kv(['node', 'start', '--prot', '7', '--json'])
    expect(usage).toMatchObject({exit: 2, stderr: ''})
    expect(JSON.parse(usage.stdout)).toEqual({
      error: {
        code: 'E_USAGE',
        exitCode: 2,
        message: 'Unknown flag --prot. Did you mean --port?',
        hint: 'See `./bin/kv node start --help`.',
      },
    })
    const unknown = await kv(['nosuch', '--json'])
    expect(unknown.exit).toBe(127)
    expect(JSON.parse(unknown.stdout)).toMatchObject({error: {code: 'E_UNKNOWN_COMMAND', exitCode: 127}})
  })
})

describe('help and version', () => {
  test('kv alone shows the topics and exits 0', async () => {
    const {exit, stdout} = await kv([])
    expect(exit).toBe(0)
    expect(stdout).toContain('cluster')
    expect(stdout).toContain('exec')
  })

  test('a topic shows its commands', async () => {
    const {exit, stdout} = await kv(['node'])
    expect(exit).toBe(0)
    expect(stdout).toMatch(/node start .*\n.*node stop/)
  })

  test.each([[['node', 'stop', '--help']], [['node', 'stop', '-h']], [['help', 'node', 'stop']]])(
    '%j is the help of the command',
    async (args) => {
      const {exit, stdout} = await kv(args)
      expect(exit).toBe(0)
      expect(stdout).toContain('$ kv node stop [NODE]')
    },
  )

  test('--version is one line', async () => {
    expect((await kv(['--version'])).stdout).toMatch(new RegExp(`^kv ${KV_VERSION} \\(Node.js v\\d+.*\\)\n$`))
    expect((await kv(['-v'])).stdout).toBe((await kv(['--version'])).stdout)
    const {stdout} = await kv(['--version', '--json'])
    expect(JSON.parse(stdout)).toMatchObject({version: KV_VERSION})
  })
})

describe('pipes and terminals', () => {
  test('a reader that leaves ends the writer quietly', async () => {
    const {exit, stdout, stderr} = await shell('set -o pipefail; ./bin/kv bench --help | head -1')
    expect(exit).toBe(0)
    expect(stdout.trimEnd().split('\n')).toHaveLength(1)
    expect(stderr).toBe('')
  })

  test('all of a long output reaches a slow reader', async () => {
    const {stdout} = await shell('./bin/kv bench --help | (sleep 0.3; grep . | tail -1)')
    expect(stdout.trim()).toBe('$ kv bench --requests 100k --json')
  })

  test('colour on a terminal only, and not under NO_COLOR or TERM=dumb', async () => {
    expect(hasEscapes((await kv(['nosuch'])).stderr)).toBe(false)
    expect(hasEscapes((await kvOnTerminal(['nosuch'])).stdout)).toBe(true)
    expect(hasEscapes((await kvOnTerminal(['nosuch'], {NO_COLOR: '1'})).stdout)).toBe(false)
    expect(hasEscapes((await kvOnTerminal(['nosuch'], {TERM: 'dumb'})).stdout)).toBe(false)
    expect(hasEscapes((await kvOnTerminal(['--help'], {NO_COLOR: '1'})).stdout)).toBe(false)
  })
})

describe('how it is started', () => {
  const launcher = `${REPO_ROOT}bin/run.js`

  test('through a link, from another folder', async () => {
    const dir = tempDir('link')
    const {stdout} = await run('bash', [
      '-c',
      `ln -s ${REPO_ROOT}bin/kv ${dir.path}/kv && cd / && ${dir.path}/kv --version`,
    ])
    dir.remove()
    expect(stdout).toContain(`kv ${KV_VERSION}`)
  })

  test.each([
    ['a checkout that was not built', ['bin', 'src'], 'dist/ is missing. Run `npm ci`'],
    ['an installation that is not whole', ['bin'], 'Install the package again'],
  ])('%s says what to do', async (_name, folders, words) => {
    const dir = tempDir('unbuilt')
    for (const folder of folders) mkdirSync(`${dir.path}/${folder}`)
    copyFileSync(launcher, `${dir.path}/bin/run.mjs`)
    const {exit, stderr} = await run(process.execPath, [`${dir.path}/bin/run.mjs`, 'exec', 'PING'])
    dir.remove()
    expect(exit).toBe(1)
    expect(stderr).toContain(words)
  })

  test.each(['20.20.2', '24.21.0', '25.9.0'])('the launcher refuses Node.js %s', async (version) => {
    const pretend = `Object.defineProperty(process.versions, 'node', {value: '${version}'}); await import('${launcher}')`
    const {exit, stderr} = await run(process.execPath, ['--input-type=module', '-e', pretend])
    expect(exit).toBe(1)
    expect(stderr).toContain('Node.js 26 or newer is needed')
  })
})
