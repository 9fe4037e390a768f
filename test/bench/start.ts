/**
 * How long commands take from Enter to the prompt, beside a bare Node.js; medians. Goals on a quiet machine:
 * `--version` 250 ms, `buckets list` 400 ms.
 */
import {spawnSync} from 'node:child_process'
import {median, BOTH_CORES} from './processes.ts'
import {kvProgram} from './programs.ts'
import {printTable} from './report.ts'
import {ask, withServers} from './server.ts'
import type {PartOptions} from './options.ts'

interface Times {
  readonly wallMs: number[]
  readonly cpuMs: number[]
}

function once(command: string, args: readonly string[], {wallMs, cpuMs}: Times): void {
  const startedMs = performance.now()
  // bash has the children's CPU time; our own counters do not.
  const {stdout, status} = spawnSync('bash', ['-c', '"$@" > /dev/null && times', 'bash', command, ...args], {
    encoding: 'utf8',
  })
  if (status !== 0) throw new Error(`${command} ${args.join(' ')} failed`)
  wallMs.push(performance.now() - startedMs)
  const [, user, system] = /\n(\S+) (\S+)\s*$/.exec(stdout)!
  cpuMs.push(millis(user!) + millis(system!))
}

/** `0m0.123s`. */
function millis(text: string): number {
  const [, minutes, seconds] = /^(\d+)m([\d.]+)s$/.exec(text)!
  return Number(minutes) * 60_000 + Number(seconds) * 1_000
}

export function runStart({rounds = 15}: PartOptions): Promise<void> {
  return withServers(async (start) => {
    const kv = kvProgram()
    const {clusterPort} = await start(kv, {cores: BOTH_CORES})
    await ask(clusterPort, 'SET', 'a', '1')
    const node = ['-n', `127.0.0.1:${clusterPort}`]
    const commands: readonly (readonly [string, string, readonly string[]])[] = [
      ['node -e 0', process.execPath, ['-e', '0']],
      ['kv --version', kv.path, ['--version']],
      ['kv buckets list', kv.path, ['buckets', 'list', ...node]],
      ['kv node list', kv.path, ['node', 'list', ...node]],
      ['kv exec GET a', kv.path, ['exec', ...node, 'GET', 'a']],
    ]
    const times = commands.map((): Times => ({wallMs: [], cpuMs: []}))
    // In turns, so that a busy moment of the machine affects all of them. The first round is a warm-up.
    for (let round = 0; round <= rounds; round++) {
      for (const [i, [, command, args]] of commands.entries()) once(command, args, times[i]!)
    }
    const rows = times.map(({wallMs, cpuMs}, i) => [commands[i]![0], median(wallMs.slice(1)), median(cpuMs.slice(1))])
    printTable(`Medians of ${rounds} rounds`, ['', 'wall ms', 'CPU ms'], rows)
  })
}
