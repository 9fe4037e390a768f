/**
 * A separate process that cleans up after the tester: `node guardian.ts TOKEN`. It waits on a pipe from the tester.
 * When the pipe closes, on a normal exit or after kill -9, it kills every process that has the run's token. That
 * includes processes stopped by SIGSTOP, which could notice nothing themselves. It then checks once more, for processes
 * that were just starting.
 */
import {setTimeout as sleep} from 'node:timers/promises'
import {endProcess, processesOf} from './leftovers.ts'

const LOOK_AGAIN_MS = 100

async function watch(token: string): Promise<void> {
  // A signal may go to the tester's whole process group. The guardian must survive it, to clean up.
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, () => undefined)
  process.stdout.write('ready\n')
  process.stdin.resume()
  await new Promise((resolve) => process.stdin.once('end', resolve).once('error', resolve).once('close', resolve))
  for (let clean = 0; clean < 2;) {
    const left = processesOf(token)
    for (const {pid} of left) endProcess(pid)
    clean = left.length === 0 ? clean + 1 : 0
    await sleep(LOOK_AGAIN_MS)
  }
}

const [token] = process.argv.slice(2)
if (token) await watch(token)
