/** A run of `kv chaos` that must pass gets slowed clocks, because an overloaded machine makes it inconclusive. */
import {execFileSync} from 'node:child_process'
import {join} from 'node:path'
import {REPO_ROOT} from '../../support/paths.ts'
import {tempDir} from '../../support/temp.ts'

/** The environment that `npm run chaos:slowed -- 3` gives the tester. */
export function slowedClocks(): Record<string, string> {
  const library = join(tempDir('clocks').path, 'slow-clocks.so')
  const source = join(REPO_ROOT, 'test/verify/chaos/slow-clocks.c')
  execFileSync('gcc', ['-O2', '-shared', '-fPIC', '-o', library, source, '-ldl'])
  return {KV_CHAOS_SLOW: '3', KV_CHAOS_SINCE: String(Math.floor(Date.now() / 1000)), LD_PRELOAD: library}
}
