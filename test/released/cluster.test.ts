/**
 * The latest release runs a cluster as it is deployed, with both kinds of database and a data log, and then crashes.
 * This version must open everything that it stored, and give scripts the JSON fields that it gave.
 *
 * @module-tag release
 */
import {join} from 'node:path'
import {expect, onTestFinished, test} from 'vitest'
import {ProcessCluster} from '../e2e/support/processes.ts'
import {run} from '../support/child.ts'
import {REPO_ROOT} from '../support/paths.ts'
import {freePort} from '../support/ports.ts'
import {tempDir} from '../support/temp.ts'
import {send, WRITES} from './content.ts'
import {VersionedNode, unpackProgram} from './program.ts'
import {LATEST, missingOf} from './releases.ts'
import {CODE, TYPE_READS, TYPE_WRITES, requestsOf} from './types.ts'

const NOW = join(REPO_ROOT, 'bin/kv')
const COPIES = 2
const SHARED_WRITES = requestsOf('ACL SETUSER shop on >pw ~shop:* +@read; CONFIG SET maxmemory-policy volatile-lru')
const SHARED_READS = requestsOf('ACL LIST; CONFIG GET maxmemory-policy')
const KEY_READS = [
  ...TYPE_READS,
  ...requestsOf('GET plain; PEXPIRETIME expires; STRLEN long; HLEN large; HPEXPIRETIME field-expires FIELDS 2 a b'),
  ...Array.from({length: 300}, (_, i) => ['GET', `key:${i}`]),
]
/** Database 0 is spread, and database 1 is ordinary. */
const inBoth = <Request>(requests: readonly Request[]): (Request | string[])[] =>
  ['0', '1'].flatMap((index) => [['SELECT', index], ...requests])
const REPORTS = requestsOf(`
  cluster status; cluster check --wait; cluster replicas; cluster fsync; node list; node info; buckets list; buckets top;
  buckets rebalance --dry-run; database list; user list; config get; keys`)

/** The path and the type of every field. A null says nothing about the type. */
function fieldsOf(value: unknown, path: string): string[] {
  if (value === null) return [path]
  if (typeof value !== 'object') return [path, `${path}: ${typeof value}`]
  const inner = Object.entries(value).map(([name, one]) =>
    fieldsOf(one, `${path}.${Array.isArray(value) ? '*' : name}`),
  )
  return [path, ...inner.flat()]
}

async function jsonOf(kv: string, words: readonly string[]): Promise<unknown> {
  const {exit, stdout, stderr} = await run(kv, [...words, '--json'])
  expect(exit, `${words.join(' ')}: ${stdout}${stderr}`).toBe(0)
  return JSON.parse(stdout)
}

async function reportedFields(kv: string, commands: readonly string[][]): Promise<string[]> {
  const fields: string[] = []
  for (const words of commands) fields.push(...fieldsOf(await jsonOf(kv, words), words.slice(0, 2).join(' ')))
  return fields
}

function contentOf(node: VersionedNode, reads = [...inBoth(KEY_READS), ...SHARED_READS]): Promise<string[]> {
  return send(node.standalonePort, reads)
}

async function nodeOf(kv: string, ...flags: readonly string[]): Promise<VersionedNode> {
  const command = ['node', 'start', '--standalone-port', `${await freePort()}`, ...flags]
  const node = new VersionedNode(await freePort(), kv, command)
  onTestFinished(async () => void (node.isRunning && (await node.kill())))
  return node
}

/** Starts a node on stored data, reads it, and stops it gracefully. */
async function opened(kv: string, flags: readonly string[], reads?: string[][]): Promise<string[]> {
  const node = await nodeOf(kv, ...flags)
  await node.start([])
  const content = await contentOf(node, reads)
  expect(await node.stop()).toBe(0)
  return content
}

test(`the data and the scripts of a cluster of ${LATEST} work with this version`, {timeout: 500_000}, async () => {
  const then = unpackProgram(LATEST)
  const {path} = tempDir('released')
  const [log, backup, saveFile] = [join(path, 'log'), join(path, 'kv.backup'), join(path, 'kv.save')]
  const cluster = new ProcessCluster()
  const nodes: VersionedNode[] = []
  for (const name of ['n1', 'n2', 'n3']) {
    nodes.push(await nodeOf(then, '--data-dir', join(path, name), '--spread', '0'))
    await cluster.adopt(nodes.at(-1)!)
  }
  await cluster.settled(COPIES)
  const {ports} = cluster
  const first = nodes[0]!
  const onCluster = (words: readonly string[]): string[] => [...words, '--node', `127.0.0.1:${first.port}`]

  const logNode = new VersionedNode(await freePort(), then, ['log', 'start', '--dir', log, '--log-ack', 'sync'])
  onTestFinished(async () => void (logNode.isRunning && (await logNode.kill())))
  await logNode.start(ports)
  await jsonOf(then, onCluster(['cluster', 'check', '--wait']))
  const replies = await send(first.standalonePort, [...inBoth([...WRITES, ...TYPE_WRITES]), ...CODE, ...SHARED_WRITES])
  expect(replies.filter((reply) => reply.startsWith('-'))).toEqual([])
  const wanted = await contentOf(first)
  expect(wanted.filter((reply) => /^(-|\$-1)/.test(reply))).toEqual([])
  await jsonOf(then, onCluster(['backup', backup]))
  const reports = [...REPORTS.map(onCluster), ['log', 'list', log], ['log', 'verify', backup]]
  const fields = await reportedFields(then, reports)
  await Promise.all([...nodes, logNode].map((node) => node.kill()))

  expect(await opened(NOW, ['--load', backup])).toEqual(wanted)
  expect(await opened(NOW, ['--load', log])).toEqual(wanted)
  // A savefile has no settings.
  const saved = await opened(then, ['--load', backup, '--save-file', saveFile], inBoth(KEY_READS))
  expect(await opened(NOW, ['--save-file', saveFile], inBoth(KEY_READS))).toEqual(saved)
  expect(saved).toEqual(wanted.slice(0, saved.length))

  for (const node of [...nodes, logNode]) node.kv = NOW
  await Promise.all([...nodes, logNode].map((node) => node.start(ports)))
  await jsonOf(NOW, onCluster(['cluster', 'check', '--wait']))
  expect(await contentOf(first)).toEqual(wanted)
  expect(missingOf(fields, await reportedFields(NOW, reports))).toEqual([])
  // Until the level rises, a node can go back.
  for (const kv of [then, NOW]) {
    const last = nodes[2]!
    await jsonOf(NOW, ['node', 'stop', '--restart', `127.0.0.1:${last.port}`])
    await last.child!.exited
    last.kv = kv
    await last.start(ports)
    await jsonOf(NOW, onCluster(['cluster', 'check', '--wait']))
    expect(await contentOf(last)).toEqual(wanted)
  }
  await jsonOf(NOW, onCluster(['cluster', 'upgrade', '--yes']))
  expect(await contentOf(first)).toEqual(wanted)
  expect(missingOf(fields, await reportedFields(then, reports))).toEqual([])

  // From now on, only a backup leads back.
  const [newer, old] = [join(path, 'newer.backup'), await nodeOf(then)]
  await jsonOf(NOW, onCluster(['backup', newer]))
  await old.start([])
  await jsonOf(NOW, ['restore', newer, '--node', `127.0.0.1:${old.port}`])
  expect(await contentOf(old)).toEqual(wanted)
})
