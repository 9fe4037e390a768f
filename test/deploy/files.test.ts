/**
 * The Compose file, the systemd unit and the Dockerfile: their own tools accept them, and their start lines run as
 * processes.
 */
import {writeFileSync} from 'node:fs'
import {expect, onTestFinished, test} from 'vitest'
import {KV_VERSION} from '../../src/constants.ts'
import {kv} from '../cli/kv-command.ts'
import {connectTo} from '../node/live-node.ts'
import {run, startChild} from '../support/child.ts'
import {REPO_ROOT} from '../support/paths.ts'
import {folderWith} from '../cli/config/support.ts'
import {freePort} from '../support/ports.ts'
import {waitFor} from '../support/wait.ts'
import {DEPLOY, deployed, Machines, type Started} from './start-lines.ts'

interface Service {
  readonly command: readonly string[]
  readonly environment: Readonly<Record<string, string>>
  readonly healthcheck: {readonly test: readonly string[]}
  readonly secrets: readonly {readonly target: string}[]
  readonly volumes: readonly {readonly target: string}[]
  readonly ports: readonly {readonly target: number}[]
}

/** The nodes are one cluster that needs the password, and a key is the same through all of them. */
async function expectOneCluster(nodes: readonly Pick<Started, 'standalonePort'>[]): Promise<void> {
  for (const [i, {standalonePort}] of nodes.entries()) {
    const connection = await connectTo(standalonePort)
    expect(await connection.call('INCR', 'n')).toMatch(/^-NOAUTH/)
    await connection.call('AUTH', 'the password')
    expect(await connection.call('INCR', 'n')).toBe(`:${i + 1}\r\n`)
  }
}

/** systemd accepts the unit. Returns the arguments of its start line, for the instance `main`. */
async function verifiedLine(name: string, variables: Readonly<Record<string, string>> = {}): Promise<string[]> {
  const unit = deployed(name)
  const instance = name.replace('@', '@main')
  const path = `${folderWith({})}/${instance}`
  writeFileSync(path, unit.replace('/usr/bin/kv', `${REPO_ROOT}bin/kv`))
  const {exit, stdout, stderr} = await run('systemd-analyze', ['verify', '--man=no', '--generators=no', path])
  expect([exit, `${stdout}${stderr}`.split('\n').filter((line) => line.includes(instance))]).toEqual([0, []])
  const values: Record<string, string> = {...variables, CREDENTIALS_DIRECTORY: '/run/credentials'}
  const line = /^ExecStart=\S+ (.*)$/m.exec(unit)![1]!.replaceAll('%i', 'main')
  return line.replace(/\$\{?(\w+)\}?/g, (_, variable: string) => values[variable]!).split(' ')
}

/** The data log has what `expectOneCluster` wrote. */
async function expectLogged(dir: string): Promise<void> {
  await waitFor(
    'the log has the key',
    async () => /"op":"set"/.test((await kv(['log', 'tail', dir, '--key', 'n', '--snapshots', '--json'])).stdout),
    {intervalMs: 500},
  )
}

test('the files name this version', () => {
  for (const name of ['compose.yaml', 'kubernetes.yaml', 'proxy-sidecar.yaml', 'Dockerfile'])
    expect(new Set(deployed(name).match(/kv:\d+\.\d+\.\d+/g))).toEqual(new Set([`kv:${KV_VERSION}`]))
  expect(deployed('helm/Chart.yaml')).toContain(`\nappVersion: ${KV_VERSION}\n`)
})

test('the image is built from the sources, not from whatever is in the checkout', () => {
  expect(deployed('Dockerfile')).not.toMatch(/^COPY \. /m)
})

test('the unit stops with one SIGTERM, waits for the handover, and keeps trying to start', () => {
  const wanted = [
    'Environment=KV_ON_STOP=restart',
    'KillSignal=SIGTERM',
    'KillMode=mixed',
    'TimeoutStopSec=600',
    'Restart=on-failure',
    'StartLimitIntervalSec=0',
  ]
  expect(deployed('kv@.service').split('\n')).toEqual(expect.arrayContaining(wanted))
})

test("Compose's services form a cluster", {tags: ['release']}, async () => {
  const config = ['--file', `${DEPLOY}/compose.yaml`, '--profile', 'log', 'config', '--format', 'json']
  const {stdout, stderr} = await run('docker-compose', config, {env: {KV_PASSWORD: 'the password', KV_SECRET: 's'}})
  expect(stderr).toBe('')
  const {proxy, log, ...services} = (JSON.parse(stdout) as {services: Record<string, Service>}).services
  const machines = await Machines.named(Object.keys(services))
  const nodes = await machines.start(
    Object.entries(services).map(([name, {command, environment, secrets, volumes, ports}]) => {
      expect(environment).toMatchObject({
        KV_ANNOUNCE: name,
        KV_ON_STOP: 'restart',
        KV_DATA_DIR: volumes[0]!.target,
        KV_STANDALONE_PORT: String(ports[0]!.target),
      })
      return {args: command, env: environment, files: {[secrets[0]!.target]: 's'}}
    }),
  )
  const env = {...proxy!.environment, KV_NODE: nodes.map(({standalonePort}) => `127.0.0.1:${standalonePort}`).join()}
  await expectOneCluster([
    ...nodes,
    {standalonePort: await machines.startProxy({args: proxy!.command, env, files: {}})},
  ])
  const files = Object.fromEntries(
    log!.secrets.map(({target}) => [target, target.endsWith('password') ? 'the password' : 's']),
  )
  await machines.startLog({args: log!.command, env: {}, files})
  await expectLogged(machines.pathOn('log', `${log!.volumes[0]!.target}/log`))
  const [{adminPort, values}] = nodes as [Started]
  const check = services['kv1']!.healthcheck.test.slice(2).map((word) =>
    word.replace(`:${values['admin-port']}/`, `:${adminPort}/`),
  )
  expect(check.join()).toContain(`:${adminPort}/readyz`)
  await waitFor('the health check passes', async () => (await run(process.execPath, check)).exit === 0, {
    intervalMs: 500,
  })
})

test(
  'systemd accepts the units, and three machines with them form a cluster that a fourth logs',
  {tags: ['release']},
  async () => {
    const unit = deployed('kv@.service')
    const args = await verifiedLine('kv@.service')
    const credentials = [...unit.matchAll(/^LoadCredential=(\w+):/gm)].map(
      ([, name]) => [`/run/credentials/${name}`, `the ${name}`] as const,
    )
    const files = {'/etc/kv/main.conf': deployed('kv.conf'), ...Object.fromEntries(credentials)}
    const hosts = ['10.0.0.1', '10.0.0.2', '10.0.0.3']
    const machines = await Machines.named(hosts)
    await expectOneCluster(await machines.start(hosts.map(() => ({args, env: {}, files}))))
    const FLAGS = /^Environment="FLAGS=(.*)"$/m.exec(deployed('kv-log.service'))![1]!
    const variables = {HOST: '10.0.0.4', JOIN: hosts.map((host) => `${host}:7379`).join(), FLAGS}
    await machines.startLog({args: await verifiedLine('kv-log.service', variables), env: {}, files})
    await expectLogged(machines.pathOn('log', '/var/lib/kv-log'))
  },
)

test("systemd accepts the proxy's unit, and its line starts before any node does", {tags: ['ci']}, async () => {
  const args = await verifiedLine('kv-proxy.service')
  const files = {'/run/credentials/password': 'the password', '/run/kv-proxy/': ''}
  const env = {KV_NODE: `127.0.0.1:${await freePort()}`}
  expect(await (await Machines.named([])).startProxy({args, env, files})).toBeGreaterThan(0)
})

test("the image's default command is kv start, with its secrets and its volume", {tags: ['release']}, async () => {
  const command = JSON.parse(/^CMD (.*)$/m.exec(deployed('Dockerfile'))![1]!) as string[]
  const files = {'/run/secrets/password': 'the password', '/run/secrets/secret': 's', '/data/': ''}
  const machines = await Machines.named([])
  machines.place('one', {args: [], env: {}, files: {...files, '/entrypoint.sh': deployed('entrypoint.sh')}})
  const env = {PATH: `${REPO_ROOT}bin:${process.env['PATH']}`, KV_HOST: '127.0.0.1', KV_MAX_MEMORY: '60%'}
  const words = [machines.pathOn('one', '/entrypoint.sh'), ...command, '--port', '0', '--json']
  const child = startChild('/bin/sh', words, {env})
  onTestFinished(async () => void (await child.stop()))
  await waitFor('it starts', () => child.stdout().includes('\n'))
  const {port, dataDir} = JSON.parse(child.stdout()) as {port: number; dataDir: string}
  expect(dataDir).toBe(machines.pathOn('one', '/data'))
  await expectOneCluster([{standalonePort: port}])
})
