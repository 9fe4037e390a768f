import {defineConfig} from 'vitest/config'
import {LeftOut} from '../support/runner/left-out.ts'
import {NATIVE_SOURCE} from '../support/runner/native-source.ts'
import {FirstTries, RETRY} from '../support/runner/retry.ts'
import {leftOutByTag, TAGS} from '../support/runner/tags.ts'

/**
 * Clusters of real processes, whose timeouts are real. They wait most of the time: two files at once leave each enough of a machine with two cores, and none is
 * judged by how fast it was.
 */
export default defineConfig({
  test: {
    include: ['test/e2e/**/*.test.ts'],
    exclude: leftOutByTag(),
    maxWorkers: 2,
    globalSetup: [
      'test/support/runner/fresh-build.ts',
      'test/support/runner/compile-cache.ts',
      'test/support/runner/temp-folder.ts',
    ],
    server: NATIVE_SOURCE,
    tags: TAGS,
    retry: RETRY,
    // Whatever the terminal is from which they are started.
    env: {TERM: 'xterm', NO_COLOR: ''},
    reporters: ['default', new FirstTries(), new LeftOut()],
    disableConsoleIntercept: true,
    testTimeout: 300_000,
    hookTimeout: 60_000,
  },
})
