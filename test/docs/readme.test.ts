/**
 * Every command of the README, in its order, on real nodes and a real proxy. A command that is left out is listed with
 * its reason.
 *
 * @module-tag ci
 */
import {expect, test} from 'vitest'
import {blocksOf, Typist} from './typed.ts'
import {tempDir} from '../support/temp.ts'

const TIMEOUT_MS = 600_000

/** Lines that are screens, not commands. */
const IS_COMMAND = /^(kv|npm) /

/** Not run here, and why. */
const ELSEWHERE: readonly (readonly [RegExp, string])[] = [
  [/^npm ci && /, 'it is what CI does, and test/cli/start/start.test.ts starts one node'],
  [/ 10\.0\.0\.1\b/, 'it needs several machines. test/e2e/operator/ runs the same nodes on one'],
  [/^npm install -g /, 'test/e2e/install.test.ts installs it'],
]

test(
  'the README can be typed as it stands',
  async () => {
    const typist = new Typist(tempDir('readme').path)
    const blocks = blocksOf('README.md', '').filter(({commands}) => IS_COMMAND.test(commands[0] ?? ''))
    const printed: string[] = []
    try {
      for (const {line, commands} of blocks) {
        for (const command of commands) {
          if (ELSEWHERE.some(([pattern]) => pattern.test(command))) continue
          const output = await typist.type(command).catch((error: unknown) => {
            throw new Error(`README.md, block at line ${line}: ${String(error)}`)
          })
          printed.push(output)
        }
      }
    } finally {
      await typist.end()
    }
    expect(printed.length).toBeGreaterThan(4)
    expect(printed.at(-1)).toBe('hello, world\n')
  },
  TIMEOUT_MS,
)
