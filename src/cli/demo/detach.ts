/** `kv cluster demo --detach`: runs the demo in a process of its own, which outlives this one. */
import {spawn} from 'node:child_process'
import {once} from 'node:events'
import {closeSync, mkdtempSync, openSync, rmSync} from 'node:fs'
import {tmpdir} from 'node:os'
import {dirname, join} from 'node:path'
import {createInterface} from 'node:readline'
import {KvError, type ErrorCode} from '../../errors.ts'
import {launcher} from '../framework/launcher.ts'

interface Failure {
  readonly error: {readonly code: ErrorCode; readonly message: string; readonly hint?: string}
}

/** Resolves to what `kv cluster demo --json` prints with these flags. Errors: those of that command, E_INTERRUPTED. */
export async function detachDemo<T extends object>(
  flags: readonly string[],
  signal: AbortSignal,
): Promise<T & {logFile: string}> {
  const logFile = join(mkdtempSync(join(tmpdir(), 'kv-demo-output-')), 'demo.log')
  const output = openSync(logFile, 'a')
  const args = [launcher(), 'cluster', 'demo', '--json', ...flags]
  const child = spawn(process.execPath, args, {detached: true, stdio: ['ignore', 'pipe', output]})
  closeSync(output)
  const exited = once(child, 'exit')
  signal.addEventListener('abort', () => child.kill())
  const {value: line} = (await createInterface({input: child.stdout!})[Symbol.asyncIterator]().next()) as {
    value?: string
  }
  const said = line === undefined ? null : (JSON.parse(line) as T | Failure)
  if (said !== null && !('error' in said) && !signal.aborted) {
    child.stdout!.destroy()
    child.unref()
    return {...said, logFile}
  }
  await exited
  if (said === null && !signal.aborted)
    throw new KvError('E_INTERNAL', 'The demo ended before it was ready.', `Its output is in ${logFile}.`)
  rmSync(dirname(logFile), {recursive: true})
  if (signal.aborted) throw new KvError('E_INTERRUPTED', 'Nothing is left behind.')
  const {code, message, hint} = (said as Failure).error
  throw new KvError(code, message, hint)
}
