/**
 * A command of kv, typed into the console: this very program once more, so that it is the same in here as in the shell.
 * It asks the console's node unless told otherwise; secrets go by the environment, as ever.
 *
 * That costs a quarter of a second and gives the shell's prompts, colours, exit codes and Ctrl-C. Meanwhile the terminal is in its ordinary mode and the
 * console reads nothing. Questions of the console's own are read by a child as well, because node:repl would take the answer as a line.
 */
import {spawn} from 'node:child_process'
import {launcher} from '../cli/framework/launcher.ts'
import type {Output} from './output.ts'

export interface AdminRun {
  readonly words: readonly string[]
  readonly out: Output
  /** Who is asked, as KV_NODE says it; the console's own node first. */
  readonly nodes: string
  /** Who asks, as `accessEnv` says it. */
  readonly accessEnv: Readonly<Record<string, string>>
  /** Somebody is there who can be asked. */
  readonly hasPerson: boolean
}

/** Resolves to true if it ended well. It says itself what went wrong. */
export async function runAdmin({words, out, nodes, accessEnv, hasPerson}: AdminRun): Promise<boolean> {
  const env = {
    ...process.env,
    KV_NODE: nodes,
    ...accessEnv,
  }
  const child = spawn(process.execPath, [launcher(), ...words], {
    env,
    stdio: [hasPerson ? 'inherit' : 'ignore', out.stdio, 'inherit'],
  })
  const exited = new Promise<boolean>((resolve) => {
    child.once('error', () => resolve(false))
    child.once('close', (code) => resolve(code === 0))
  })
  if (child.stdout) for await (const chunk of child.stdout) await out.write(chunk as Buffer)
  return exited
}
