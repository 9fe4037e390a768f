/** The Valkey that benchmarks compare with: VALKEY_SERVER, or valkey-server on the path. */
import {spawnSync} from 'node:child_process'
import {startRedisLike, type BenchServer} from '../processes.ts'

const PROGRAM = process.env['VALKEY_SERVER'] ?? 'valkey-server'

/** Prints Valkey's version; ends the process with 2 if there is no Valkey. */
export function requireValkey(): void {
  const {status, stdout} = spawnSync(PROGRAM, ['--version'], {encoding: 'utf8'})
  if (status === 0) return console.log(stdout.split(' sha=')[0])
  console.error(`Cannot run ${PROGRAM}. Put valkey-server on the path, or set VALKEY_SERVER to the program.`)
  process.exit(2)
}

/** `fsync`: with its append-only file. */
export function startValkey(fsync?: string): Promise<BenchServer> {
  return startRedisLike('Valkey', PROGRAM, fsync, ['--enable-debug-command', 'local'])
}
