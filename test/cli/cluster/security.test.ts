/**
 * `kv user`, and the other commands on a node with TLS and users, as a person types them.
 *
 * @module-tag release
 */
import {readFileSync, writeFileSync} from 'node:fs'
import {join} from 'node:path'
import {expect, onTestFinished, test, vi} from 'vitest'
import {withAccess} from '../../../src/cli/connection/cluster-flags.ts'
import {addContext} from '../../../src/cli/connection/contexts.ts'
import {isSecret} from '../../../src/repl/history.ts'
import {Authority, tlsFlags} from '../../support/certificates.ts'
import {tempDir} from '../../support/temp.ts'
import {waitFor} from '../../support/wait.ts'
import {kv, shell, startKv} from '../kv-command.ts'
import type {NodeEvent} from '../../../src/cli/node/run.ts'

const authority = new Authority()
const tls = authority.node()

async function start(...flags: string[]): Promise<NodeEvent & {event: 'started'}> {
  const child = startKv(['node', 'start', '--port', '0', '--standalone-port', '0', '--json', ...flags])
  onTestFinished(async () => void (await child.stop()))
  const line = await waitFor('it starts', () => /^.*\n/.exec(child.stdout())?.[0], {timeoutMs: 60_000})
  expect(line).toContain('started')
  return JSON.parse(line) as NodeEvent & {event: 'started'}
}

test('users are made, listed and deleted; mistakes and a lock-out are answered with what to type', async () => {
  const folder = tempDir('users').path
  const rescue = join(folder, 'rescue')
  writeFileSync(rescue, 'help\n')
  const env = {KV_NODE: `127.0.0.1:${(await start('--rescue-password-file', rescue)).port}`}
  const user = (line: string, more = {}): ReturnType<typeof kv> =>
    kv(['user', ...line.split(' ')], {env: {...env, ...more}})
  const made = await user('set shop on ~shop:* +@all -@dangerous -hset --generate-password --json')
  const {password, ...facts} = JSON.parse(made.stdout) as {password: string}
  expect(facts).toEqual({name: 'shop', isOn: true, passwords: 1, rules: '~shop:* +@all -@dangerous -hset'})
  const asShop = {KV_USER: 'shop', KV_PASSWORD: password}
  expect((await kv(['exec', 'SET', 'shop:1', 'x'], {env: {...env, ...asShop}})).stdout).toBe('OK\n')
  expect((await user('list')).stdout).toMatch(/default +on +any +~\* &\* \+@all\nshop +on +1 +~shop/)
  for (const [line, words, more] of [
    ['list', /NOPERM.*--user NAME/, asShop],
    ['list', /--rescue-password-file/, {...asShop, KV_PASSWORD: 'forgotten'}],
    ['set shop >hunter2', /--new-password-file/],
    ['set shop allkeys ~a', /Try 'resetkeys'/],
    ['set default off', /no user who can log in.*kv user set admin/],
    ['delete nobody --yes', /no user "nobody"/],
    ['delete shop', /Add --yes/],
  ] as const) {
    const {exit, stdout, stderr} = await user(line, more)
    expect([exit === 0, stdout, stderr], line).toEqual([false, '', expect.stringMatching(words)])
    expect(stderr.trimEnd()).not.toMatch(/\n|hunter2/)
  }
  expect((await user(`delete shop -y --user kv-rescue --password-file ${rescue}`)).stdout).toBe('shop is deleted.\n')
}, 120_000)

test('commands reach the cores of a node by TLS, with a certificate as their user, through a context too', async () => {
  const folder = tempDir('tls').path
  const [users, socket] = [join(folder, 'users.acl'), join(folder, 'kv.sock')]
  writeFileSync(users, 'user default off\nuser ada on >pw ~* &* +@all\n')
  const node = await start(
    ...[...tlsFlags(tls), '--tls-only', '--tls-port', '0', '--tls-auth-clients', 'yes', '--tls-cert-user'],
    ...['--cores', '2', '--acl-file', users, '--unix-socket', socket, '--data-dir', join(folder, 'data')],
  )
  const ada = authority.issue({name: 'ada', purposes: ['client']})
  const access = `--ca ${ada.ca} --cert ${ada.cert} --cert-key ${ada.key}`
  const say = async (line: string): Promise<string> => {
    const {exit, stdout, stderr} = await shell(line.replaceAll('kv ', './bin/kv '), {XDG_CONFIG_HOME: folder})
    expect(exit, `${line}: ${stderr}${stdout}`).toBe(0)
    return stdout
  }
  const at = `127.0.0.1:${node.port}`
  for (const [flags, words] of [
    [`-n ${at}`, /only TLS.*--tls --ca FILE/],
    [`-n rediss://${at}`, /not signed by a trusted CA.*--ca FILE/],
    [`-n ${at} --ca ${ada.ca}`, /wants a client certificate.*--cert FILE/],
    [`-n ${at} --ca ${ada.ca} --cert ${ada.cert} --cert-key ${tls.key}`, /key is not that of the certificate/],
  ] as const)
    expect((await kv(['exec', ...flags.split(' '), 'PING'])).stderr).toMatch(words)
  await say(`kv context add safe --node 127.0.0.1:${node.tlsPort} ${access}`)
  await say('kv cluster check --wait')
  expect(await say('kv exec --db 1 SET a 1 && kv exec ACL WHOAMI')).toBe('OK\nada\n')
  expect(await say(`KV_PASSWORD=pw kv exec -n 'unix://ada@${socket}?db=1' GET a`)).toBe('1\n')
  expect(await say("printf 'set b 2\\nget b\\nnode list\\n' | kv repl")).toContain(`:${node.tlsPort}`)
  expect(JSON.parse(await say('kv bench --seconds 1 --keys 100 --json'))).toMatchObject({errors: 0})
  await say(`kv log replay ${join(folder, 'data/log')} --to ${at} ${access} --mode overwrite`)
}, 180_000)

test('a command that is suggested gets in as the one that suggests it', () => {
  onTestFinished(() => void vi.unstubAllEnvs())
  vi.stubEnv('XDG_CONFIG_HOME', tempDir('suggested').path)
  const flags = {node: 'a:1', context: 'prod', user: 'ada', ca: '/my ca.pem', 'password-file': '/pw', tls: true}
  const shown = (command: string): string => withAccess({kind: '', severity: 'risk', text: '', command}, flags).command
  const access = "--user ada --password-file /pw --ca '/my ca.pem'"
  expect(shown('kv buckets rebalance')).toBe(`kv buckets rebalance ${access}`)
  expect(shown('kv exec --node b:1 TIME')).toBe(`kv exec ${access} --node b:1 TIME`)
  addContext('prod', flags)
  for (const whole of ['kv buckets rebalance', 'kv node remove 1 --context prod', 'kv node start --join a:1'])
    expect(shown(whole)).toBe(whole)
  vi.stubEnv('KV_USER', 'ada')
  expect(shown('kv cluster check --node b:1')).toBe("kv cluster check --node b:1 --password-file /pw --ca '/my ca.pem'")
})

test('a password among the arguments is not in the list of processes, nor in the history of the console', async () => {
  const {port} = await start()
  const child = startKv(['exec', '-n', `redis://:hunter2@127.0.0.1:${port}`, 'BLPOP', 'none', '0'])
  onTestFinished(async () => void (await child.stop()))
  await waitFor('it hides them', () => readFileSync(`/proc/${child.pid}/cmdline`, 'utf8').startsWith('kv exec\0'))
  const lines = ['"acl" "setuser" a >b', 'user set a >b', 'kv exec auth b', 'node list -n redis://:b@host', 'AUTH a b']
  expect(lines.filter((line) => !isSecret(line))).toEqual([])
})
