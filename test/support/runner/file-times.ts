/**
 * Appends the time of each test file to the file that KV_TESTS_TIMES names. `.ci/run` prints the slowest at its end.
 */
import {appendFileSync} from 'node:fs'
import type {Reporter, TestModule} from 'vitest/node'

export class FileTimes implements Reporter {
  onTestModuleEnd(module: TestModule): void {
    const path = process.env['KV_TESTS_TIMES']
    if (!path) return
    const {duration, collectDuration} = module.diagnostic()
    appendFileSync(path, `${((duration + collectDuration) / 1000).toFixed(1)} s  ${module.relativeModuleId}\n`)
  }
}
