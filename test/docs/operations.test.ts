/**
 * Every command of the pages that show how a cluster is run, in its order, on real nodes.
 *
 * @module-tag release
 */
import {expect, test} from 'vitest'
import {blocksOf, Typist} from './typed.ts'
import {needsPrograms} from '../support/programs.ts'
import {tempDir} from '../support/temp.ts'

const TIMEOUT_MS = 600_000

/** A person pauses before looking at the log, so it has a snapshot of every bucket by then. */
const UNTIL_LOG_IS_WHOLE =
  'until kv exec -n 127.0.0.1:7390 INFO datalog | grep -q log_buckets_whole:16384; do sleep 0.2; done'

test.each([
  ['src/docs/operations.md', 5],
  ['src/docs/backup.md', 4],
  ['src/docs/data-log.md', 2],
  ['src/docs/security.md', 2],
])(
  '%s can be typed as it stands',
  async (page, count) => {
    const typist = new Typist(tempDir('typed').path)
    const blocks = blocksOf(page, 'sh')
    if (blocks.some(({commands}) => commands[0]?.startsWith('openssl'))) needsPrograms('openssl')
    expect(blocks.length).toBeGreaterThanOrEqual(count)
    try {
      for (const {line, commands} of blocks) {
        for (const command of commands) {
          if (command.startsWith('kv log tail')) await typist.type(UNTIL_LOG_IS_WHOLE)
          await typist.type(command).catch((error: unknown) => {
            throw new Error(`${page}, block at line ${line}: ${String(error)}`)
          })
        }
      }
    } finally {
      await typist.end()
    }
  },
  TIMEOUT_MS,
)
