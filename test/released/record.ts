/**
 * `node test/released/record.ts DIR`: writes down what a release promises to all later ones, from the checkout that it
 * is run in. Run once for a release with a new format or feature level; the tests beside this file then open it for
 * ever.
 *
 *   program.json.zst        the program itself, for the rolling upgrade: dist, bin, package.json
 *   map-entries.json.zst    entries of the agreed log, whether each changed the map, and the map in the end
 *   stored.json.zst         savefiles, a data log (compressed, sealed and open segments, a torn tail), data dirs,
 *                           contexts
 *   content.json            what clients read from it
 *
 * Then `record-cluster.ts` adds the data dirs of a whole cluster. Only the latest release keeps its program.
 */
import {execFileSync} from 'node:child_process'
import {cpSync, mkdirSync, rmSync, writeFileSync} from 'node:fs'
import {tmpdir} from 'node:os'
import {join} from 'node:path'
import {ClusterMap} from '../../src/core/cluster/map/cluster-map.ts'
import {runSeed} from '../../src/verify/sim/seed.ts'
import {run, startChild, type Child} from '../support/child.ts'
import {REPO_ROOT} from '../support/kv.ts'
import {freePort} from '../support/ports.ts'
import {sleep, waitFor} from '../support/wait.ts'
import {pack, packJson} from './bundle.ts'
import {readContent, send, WRITES} from './content.ts'
import type {MapEntry} from '../../src/core/cluster/map/entry.ts'

const target = process.argv[2]
if (target === undefined) throw new Error('name the folder to write to')
const work = join(tmpdir(), `kv-release-${process.pid}`)
const KV = join(REPO_ROOT, 'bin/kv')

function recordProgram(): void {
  const program = join(work, 'program')
  const lean = ['--removeComments', '--sourceMap', 'false', '--declaration', 'false', '--declarationMap', 'false']
  const tsc = join(REPO_ROOT, 'node_modules/.bin/tsc')
  execFileSync(tsc, ['-p', 'tsconfig.build.json', ...lean, '--outDir', join(program, 'dist')], {
    cwd: REPO_ROOT,
  })
  for (const path of ['bin', 'package.json', '.oclif.manifest.json']) {
    cpSync(join(REPO_ROOT, path), join(program, path), {recursive: true})
  }
  pack(program, join(target!, 'program.json.zst'))
}

/** What simulations rarely or never do, on the map that they end with. */
function rareEntries({members}: ClusterMap): object[] {
  const holders = members.flatMap((member) => (member === null || member.isVoterOnly ? [] : [member]))
  const [first, ...others] = holders
  const all = '0-16383'
  return [
    ...[{type: 'replicas', count: 2}, {type: 'replicas', count: 2}, {type: 'rebalance'}],
    ...holders.flatMap(({id: node}) => [
      {type: 'assign', node, buckets: all},
      {type: 'target', node, buckets: all},
      {type: 'untarget', buckets: '0-8000'},
      {type: 'unassign', node, buckets: '0-9000'},
    ]),
    ...others.map(({id: node, incarnation}) => ({type: 'down', node, incarnation})),
    ...others.map(({id: node}) => ({type: 'removed', node})),
    {type: 'restore', node: first!.id, incarnation: first!.incarnation, buckets: '0-5000'},
    {type: 'accept-loss', node: first!.id, buckets: all},
    {type: 'balanced', revision: 1},
    {type: 'leaving', node: first!.id, incarnation: first!.incarnation, isLeaving: true},
  ]
}

function recordEntries(): void {
  const applied = new Map<ClusterMap, [boolean, MapEntry][]>()
  const {apply} = ClusterMap.prototype
  ClusterMap.prototype.apply = function (entry) {
    const isFirst = this.revision === 0
    const result = apply.call(this, entry)
    if (isFirst && result.changed) applied.set(this, [])
    applied.get(this)?.push([result.changed, structuredClone(entry)])
    return result
  }
  // prettier-ignore
  const runs = [{}, {nodes: 5, replicas: 2, log: 'sync'}, {log: 'async'}, {nodes: 6}, {buckets: 16_384, seconds: 6}, {isMixed: false, isStandalone: true, isSpread: true}] as const
  const records = runs.map((options, i) => {
    applied.clear()
    runSeed(11 + i, {seconds: 25, ...options})
    const [map, entries] = [...applied].reduce((a, b) => (b[1].length > a[1].length ? b : a))
    for (const entry of rareEntries(map)) map.apply(entry as MapEntry)
    return {entries, snapshot: map.toSnapshot()}
  })
  ClusterMap.prototype.apply = apply
  packJson(records, join(target!, 'map-entries.json.zst'))
}

async function start(port: number, ...args: readonly string[]): Promise<Child> {
  const child = startChild(KV, [...args, '--port', String(port)], {cwd: work})
  await waitFor(`${args.join(' ')} serves`, () => /serving/.test(child.stdout() + child.stderr()) || undefined, {
    timeoutMs: 30_000,
  })
  return child
}

async function end(child: Child, signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
  // `bin/kv` becomes the node's own process.
  child.process.kill(signal)
  await child.exited
}

/** A node that was alone: the savefile of SAVE, that of its orderly stop, and its data dir after a crash. */
async function recordLoneNode(port: number): Promise<void> {
  const flags = ['node', 'start', '--data-dir', 'stored/lone', '--save-file', 'final.save']
  const node = await start(port, ...flags)
  await send(port, WRITES)
  writeFileSync(join(target!, 'content.json'), `${JSON.stringify(await readContent(port), null, 1)}\n`)
  await send(port, [['SAVE']])
  cpSync(join(work, 'final.save'), join(work, 'stored/snapshot.save'))
  await end(node, 'SIGTERM')
  cpSync(join(work, 'final.save'), join(work, 'stored/final.save'))
  await end(await start(port, ...flags), 'SIGKILL')
}

/** A member of a cluster of two and a data log: what both have after a crash of all. */
async function recordCluster(port: number, logPort: number): Promise<void> {
  const first = await start(port, 'node', 'start', '--data-dir', 'stored/member')
  const filler = Array.from({length: 8}, (_, i) => ['SET', `key:${i}`, 'y'.repeat(50_000)])
  const logFlags = ['log', 'start', '--dir', 'stored/log', '--segment-size', '1mb', '--log-ack', 'sync']
  for (const [i, more] of [['--compress'], [], []].entries()) {
    const log = await start(logPort, ...logFlags, '--join', `127.0.0.1:${port}`, ...more)
    await sleep(2_000)
    await send(port, i < 2 ? filler : [['FLUSHALL'], ...WRITES])
    await sleep(2_000)
    await end(log, i < 2 ? 'SIGTERM' : 'SIGKILL')
  }
  await end(first, 'SIGKILL')
}

mkdirSync(join(work, 'stored/config'), {recursive: true})
mkdirSync(target, {recursive: true})
try {
  recordProgram()
  recordEntries()
  await recordLoneNode(await freePort())
  await recordCluster(await freePort(), await freePort())
  const env = {XDG_CONFIG_HOME: join(work, 'stored/config')}
  await run(KV, ['context', 'add', 'prod', '--node', '10.0.0.1:7379,10.0.0.2:7379'], {env})
  await run(KV, ['context', 'use', 'prod'], {env})
  pack(join(work, 'stored'), join(target, 'stored.json.zst'))
} finally {
  rmSync(work, {recursive: true, force: true})
}
