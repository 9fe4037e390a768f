import {availableParallelism} from 'node:os'
import {defineConfig} from 'vitest/config'
import {FileTimes} from './test/support/runner/file-times.ts'
import {LeftOut} from './test/support/runner/left-out.ts'
import {NATIVE_SOURCE} from './test/support/runner/native-source.ts'
import {currentTier, filesOf, FILTERS, TAGS} from './test/support/runner/tiers.ts'

const tier = currentTier()

export default defineConfig({
  test: {
    include: filesOf(tier),
    tags: TAGS,
    ...(tier && {tagsFilter: [FILTERS[tier]]}),
    // vitest's own choice leaves one core idle: on two cores it would run one file at a time. With more, nodes miss
    // their leases.
    maxWorkers: Math.max(2, availableParallelism() - 1),
    // Small files share a process: loading and compiling the engine takes longer than most of them.
    isolate: tier !== 'unit',
    globalSetup: ['fresh-build', 'compile-cache', 'temp-folder'].map((name) => `test/support/runner/${name}.ts`),
    setupFiles: ['seed-properties', 'no-faults'].map((name) => `test/support/runner/${name}.ts`),
    server: NATIVE_SOURCE,
    // Whatever the terminal is from which they are started.
    env: {TERM: 'xterm', NO_COLOR: ''},
    reporters: [tier ? 'minimal' : 'default', new LeftOut(), new FileTimes()],
    disableConsoleIntercept: true,
    // As long as `waitFor`. vitest's own second is too short for a busy machine.
    expect: {poll: {timeout: 30_000}},
    testTimeout: 60_000,
    hookTimeout: 60_000,
  },
})
