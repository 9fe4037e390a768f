/** What the tester reads from a process that ends. */
import {spawn} from 'node:child_process'
import {expect, test} from 'vitest'
import {Running} from '../../../../src/verify/chaos/drivers/processes.ts'

const asItIs = (line: string): string => line

test('a line counts even if it is read after the exit', async () => {
  // The line passes through `cat`, which outlives the process.
  const child = spawn('sh', ['-c', 'cat <&3 &'], {stdio: ['ignore', 'pipe', 'ignore', 'pipe']})
  const running = new Running(child, () => undefined)
  const line = running.line(asItIs)
  await running.exited
  ;(child.stdio[3] as NodeJS.WritableStream).end('no node to join\n')
  expect(await line).toBe('no node to join')
})

test.each(['false', 'no-such-program'])('%s ends without a line', async (command) => {
  const running = new Running(spawn(command), () => undefined)
  expect(await running.line(asItIs)).toBeUndefined()
  expect(running.exit).toEqual({code: 1, signal: null})
})
