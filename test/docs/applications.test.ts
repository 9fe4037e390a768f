/**
 * The examples of src/docs/applications.md, run as they stand through `kv proxy` on three nodes. Only the proxy's port
 * is replaced. Each example is a file, which its first line names. The commands and their output are quoted in the
 * page's text.
 *
 * @module-tag ci
 */
import {mkdirSync, readFileSync, symlinkSync, writeFileSync} from 'node:fs'
import {delimiter, dirname, join} from 'node:path'
import {afterAll, beforeAll, expect, onTestFinished, test} from 'vitest'
import type {ProcessCluster} from '../e2e/support/processes.ts'
import {pipeline, ProxyProcess, startNodes} from '../proxy/proxy-process.ts'
import {run, startChild} from '../support/child.ts'
import {REPO_ROOT} from '../support/paths.ts'
import type {PlainReply} from '../support/plain-reply.ts'
import {needsPrograms} from '../support/programs.ts'
import {tempDir} from '../support/temp.ts'
import {waitFor} from '../support/wait.ts'

const PATH = 'src/docs/applications.md'
const PAGE = readFileSync(REPO_ROOT + PATH, 'utf8')
const FILES = [...PAGE.matchAll(/^```\w+\n((?:#|\/\/) (\w+\.\w+)\n[^]*?)^```$/gm)].map(([, code, name]) => ({
  name: name!,
  code: code!,
}))

const dir = tempDir('applications')
const bin = join(dir.path, 'bin')
const where = {
  cwd: dir.path,
  env: {
    PATH: [bin, dirname(process.execPath), process.env['PATH']].join(delimiter),
    DJANGO_SETTINGS_MODULE: 'settings',
    NO_COLOR: '1',
  },
}
let cluster: ProcessCluster | undefined
let proxy: ProxyProcess | undefined

beforeAll(async () => {
  cluster = await startNodes(3, {spread: 0})
  proxy = await ProxyProcess.start(cluster.nodes.map(({standalonePort}) => standalonePort))
  for (const {name, code} of FILES)
    writeFileSync(join(dir.path, name), code.replaceAll('127.0.0.1:6379', `127.0.0.1:${proxy.port}`))
  symlinkSync(`${REPO_ROOT}node_modules`, join(dir.path, 'node_modules'))
  // Only the system's Python sees Debian's packages.
  mkdirSync(bin)
  symlinkSync('/usr/bin/python3', join(bin, 'python3'))
}, 120_000)

afterAll(async () => {
  await proxy?.stop()
  await cluster?.stop()
  dir.remove()
})

/** Returns a command or an output, after checking that the page quotes it. */
function quoted(text: string): string {
  expect(PAGE).toContain(`\`${text}\``)
  return text
}

async function expectOutput(command: string, output: string): Promise<void> {
  const {exit, stdout, stderr} = await run('bash', ['-c', `exec ${command}`], {...where, timeoutMs: 60_000})
  expect({exit, stdout: stdout.trim()}, stderr).toEqual({exit: 0, stdout: output})
}

/** Runs a command until the end of the test. The result waits until the command has printed a text. */
function startWorker(command: string): (text: string) => Promise<unknown> {
  const child = startChild('bash', ['-c', `exec ${command}`], where)
  onTestFinished(async () => void (await child.stop()))
  const output = (): string => child.stdout() + child.stderr()
  return async (text) => {
    const isOver = (): boolean => output().includes(text) || child.process.exitCode !== null
    await waitFor(`"${command}" prints "${text}"`, isOver, {timeoutMs: 60_000})
    expect(output()).toContain(text)
  }
}

async function replies(...requests: string[]): Promise<PlainReply[]> {
  return pipeline(await proxy!.client(), ...requests)
}

test('every example on the page has a test below', () => {
  const names = ['visits.py', 'greeting.mjs', 'settings.py', 'jobs.rb', 'tasks.py', 'mail.mjs', 'agent.mjs']
  names.push('books.py', 'nearest.mjs')
  expect(FILES.map(({name}) => name)).toEqual(names)
  expect(PAGE.match(/^```\w+$/gm)).toHaveLength(names.length)
})

test('redis-py', async () => {
  needsPrograms('python3-redis')
  await expectOutput(quoted('python3 visits.py'), quoted('Ada 1'))
  expect(await replies('HGET user:1 city', 'GET visits')).toEqual(['London', '1'])
})

test('node-redis', async () => {
  await expectOutput(quoted('node greeting.mjs'), quoted('hello'))
  const [value, seconds] = await replies('GET greeting', 'TTL greeting')
  expect(value).toBe('hello')
  expect(Number(seconds)).toBeGreaterThan(3_000)
})

test('Django', async () => {
  needsPrograms('python3-django-redis')
  const view = `
from importlib import import_module
from django.conf import settings
from django.core.cache import cache
settings.SECRET_KEY = "not a secret"
Session = import_module(settings.SESSION_ENGINE).SessionStore
session = Session()
session["user"] = "Ada"
session.create()
cache.set_many({"a": 1, "b": 2})
print(Session(session.session_key)["user"], cache.incr("b"))`
  await expectOutput(`python3 -c '${view}'`, 'Ada 3')
  const [values, sessions] = await replies('MGET :1:a :1:b', 'KEYS *sessions*')
  expect(values).toEqual(['1', '3'])
  expect(sessions).toHaveLength(1)
})

test('Sidekiq', async () => {
  needsPrograms('sidekiq')
  const logs = startWorker(quoted('sidekiq -r ./jobs.rb'))
  await expectOutput(quoted(`ruby -r ./jobs.rb -e 'Greet.perform_async("Ada")'`), '')
  await logs(quoted('Hello, Ada'))
  expect(await replies('SMEMBERS queues', 'LLEN queue:default')).toEqual([['default'], '0'])
})

test('Celery', async () => {
  needsPrograms('python3-celery', 'python3-redis')
  // The default pool forks a process for each core, and these would outlive a worker that is killed.
  startWorker(`${quoted('python3 -m celery -A tasks worker')} --pool solo`)
  await expectOutput(quoted(`python3 -c 'import tasks; print(tasks.add.delay(2, 3).get())'`), quoted('5'))
  expect((await replies('KEYS celery-task-meta-*'))[0]).toHaveLength(1)
})

test('BullMQ', async () => {
  await startWorker(quoted('node mail.mjs'))(quoted('Sent to ada@example.com'))
  await waitFor('the job is completed', async () => (await replies('ZCARD bull:mail:completed'))[0] === '1')
})

test('LangGraph', async () => {
  await expectOutput(quoted('node agent.mjs'), quoted('Turn 1'))
  await expectOutput(quoted('node agent.mjs'), quoted('Turn 2'))
  expect((await replies('FT._LIST'))[0]).toContain('checkpoints')
})

test('search', async () => {
  needsPrograms('python3-redis')
  await expectOutput(quoted('python3 books.py'), quoted('book:2'))
  await expectOutput(quoted('node nearest.mjs'), quoted('The Time Machine'))
})
