/**
 * Tests start thousands of processes, most of them nodes that run from the source. What Node.js makes of a file is kept
 * for the next process, between runs, too: a node is up in a third of the processor's time. The cache goes by the
 * content of files, so that an old one does no harm.
 */
import {execFileSync} from 'node:child_process'
import {join} from 'node:path'
import {REPO_ROOT} from '../paths.ts'

export function setup(): void {
  process.env['NODE_COMPILE_CACHE'] ??= join(REPO_ROOT, 'node_modules/.cache/kv-tests')
  // It is written when a process ends by itself, which those that tests kill do not.
  const imports = ['node/node', 'verify/sim/seed', 'client/index', 'cli/connection/connect']
    .map((name) => `await import('./src/${name}.ts');`)
    .join('')
  execFileSync(process.execPath, ['--input-type=module', '--eval', imports], {cwd: REPO_ROOT})
}
