/**
 * Runs a kv command that was typed into the console as a child process, so that it behaves as in the shell. It uses the
 * console's node unless told otherwise. Secrets are passed in the environment.
 *
 * That costs a quarter of a second, and gives the same prompts, colours, exit codes and Ctrl-C as the shell. Meanwhile
 * the terminal is in normal mode and the console reads nothing. A child also reads the answers to the console's own
 * questions, because node:repl would take them as commands.
 */
import {spawn} from 'node:child_process'
import {launcher} from '../cli/framework/launcher.ts'
import type {Output} from './output.ts'

export interface AdminRun {
  readonly words: readonly string[]
  readonly out: Output
  /** The value of KV_NODE: the nodes to connect to, the console's own first. */
  readonly nodes: string
  /** The credentials, as environment variables (`accessEnv`). */
  readonly accessEnv: Readonly<Record<string, string>>
  /** True if a user at a terminal can answer prompts. */
  readonly hasPerson: boolean
}

/** Resolves to true if the command exited 0. The command prints its own errors. */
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
