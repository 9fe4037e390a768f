/**
 * Valkey saves an RDB file. Then Valkey and kv start from it, and `kv import` brings it into a running node. Each has
 * both cores.
 */
import {execFileSync} from 'node:child_process'
import {statSync} from 'node:fs'
import {join} from 'node:path'
import {tempDir} from '../../support/temp.ts'
import {waitFor} from '../../support/wait.ts'
import {bulkLoad, keysUpTo, type MakeRequest} from '../bulk-load.ts'
import {BOTH_CORES, median} from '../processes.ts'
import {kvProgram, requirePeer, type Program} from '../programs.ts'
import {figure, printTable} from '../report.ts'
import {PATIENCE, ask, withServers, type ServerOptions} from '../server.ts'
import {Values, keyOf} from '../table/values.ts'
import type {PartOptions} from '../options.ts'

/** The file has about so many bytes for one key of each of the three kinds. */
const BYTES_PER_ROUND = 1420

/** Has a peer write dump.rdb in the folder. */
export function saveRdb(peer: Program, folder: string, fill: (port: number) => Promise<void>): Promise<void> {
  return withServers(async (start) => {
    const {port} = await start(peer, {flags: ['--dir', folder]})
    await fill(port)
    await ask(port, 'BGSAVE')
    await waitFor('it is saved', async () => (await ask(port, 'INFO')).includes('rdb_bgsave_in_progress:0'), PATIENCE)
  })
}

async function makeFile(folder: string, bytes: number): Promise<number> {
  const values = new Values()
  const kinds: MakeRequest[] = [
    () => ['HSET', ...values.userFields()],
    () => ['SET', values.json(500)],
    () => ['SET', values.token(1000)],
  ]
  const count = Math.ceil(bytes / BYTES_PER_ROUND)
  await saveRdb(requirePeer('Valkey'), folder, async (port) => {
    for (const [kind, make] of kinds.entries())
      await bulkLoad(
        port,
        make,
        keysUpTo(count, (i) => `${kind}${keyOf(i)}`),
      )
  })
  return kinds.length * count
}

/** Seconds until the server has all keys. */
export function secondsToLoad(
  program: Program,
  options: ServerOptions,
  keys: number,
  imported?: string,
): Promise<number> {
  return withServers(async (start) => {
    let beganMs = performance.now()
    const {port, clusterPort} = await start(program, {...options, cores: BOTH_CORES})
    if (imported !== undefined) {
      beganMs = performance.now()
      execFileSync(program.path, ['import', imported, '--node', `127.0.0.1:${clusterPort}`], {stdio: 'ignore'})
    }
    await waitFor('it has all keys', async () => (await ask(port, 'DBSIZE')) === `:${keys}\r\n`, PATIENCE)
    return (performance.now() - beganMs) / 1000
  })
}

export async function runRdb({isQuick, bytes = isQuick ? 1e7 : 2e9, rounds = 1, only}: PartOptions): Promise<void> {
  const folder = tempDir('rdb')
  const path = join(folder.path, 'dump.rdb')
  const keys = await makeFile(folder.path, bytes)
  const load = ['--load', path]
  const ways = Object.entries({
    'Valkey starts from it': () => secondsToLoad(requirePeer('Valkey'), {flags: ['--dir', folder.path]}, keys),
    'kv node start --load': () => secondsToLoad(kvProgram(), {flags: load}, keys),
    'the same with a data dir': () => secondsToLoad(kvProgram(), {flags: load, hasLog: true}, keys),
    'kv import, into a node with a data dir': () => secondsToLoad(kvProgram(), {hasLog: true}, keys, path),
  }).filter(([name], i) => i === 0 || only.test(name))
  const times = ways.map((): number[] => [])
  for (let round = 0; round < rounds; round++) for (const [i, [, run]] of ways.entries()) times[i]!.push(await run())
  const seconds = times.map(median)
  printTable(
    `An RDB of ${figure(statSync(path).size / 1e6)} MB with ${figure(keys)} keys`,
    ['', 'seconds', 'ratio'],
    ways.map(([name], i) => [name, figure(seconds[i]!), figure(seconds[i]! / seconds[0]!)]),
  )
  folder.remove()
}
