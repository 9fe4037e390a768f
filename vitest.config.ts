import {availableParallelism} from 'node:os'
import {defineConfig} from 'vitest/config'
import {LeftOut} from './test/support/runner/left-out.ts'
import {NATIVE_SOURCE} from './test/support/runner/native-source.ts'
import {FirstTries, RETRY} from './test/support/runner/retry.ts'
import {leftOutByTag, TAGS, tagsFilter} from './test/support/runner/tags.ts'

export default defineConfig({
  test: {
    include: ['test/**/*.test.ts'],
    // Clusters of real processes, whose timeouts are real: they run alone, afterwards.
    exclude: ['test/e2e/**', ...leftOutByTag()],
    // vitest's own choice leaves one core idle: on two cores it would run one file at a time.
    // Slow tests wait for nodes half of the time: one file more at once makes use of that.
    maxWorkers: Math.max(2, availableParallelism() - 1) + (tagsFilter() === 'slow' ? 1 : 0),
    globalSetup: [
      'test/support/runner/fresh-build.ts',
      'test/support/runner/compile-cache.ts',
      'test/support/runner/temp-folder.ts',
    ],
    setupFiles: ['test/support/runner/seed-properties.ts'],
    server: NATIVE_SOURCE,
    tags: TAGS,
    retry: RETRY,
    // Whatever the terminal is from which they are started.
    env: {TERM: 'xterm', NO_COLOR: ''},
    reporters: ['default', new FirstTries(), new LeftOut()],
    disableConsoleIntercept: true,
    testTimeout: 60_000,
    hookTimeout: 60_000,
  },
})
