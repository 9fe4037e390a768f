/**
 * The command history of earlier sessions. It is a private file (mode 600), newest first as node:repl keeps it. Lines
 * with passwords are never stored.
 */
import {accessSync, chmodSync, closeSync, constants, mkdirSync, openSync} from 'node:fs'
import {dirname, join} from 'node:path'
import {mayHavePassword} from '../cli/input/secret-words.ts'
import {xdgFolder} from '../disk/xdg.ts'
import {describeErrno} from '../disk/durable-file.ts'

/** `KV_HISTORY` overrides the default path. If it is empty, no history is kept. */
export function historyPath(env: NodeJS.ProcessEnv = process.env): string | undefined {
  const named = env['KV_HISTORY']
  if (named !== undefined) return named === '' ? undefined : named
  return join(xdgFolder('XDG_STATE_HOME', env), 'kv', 'history')
}

/** Makes it readable and writable for its owner alone. Returns why it cannot be used, or undefined. */
export function prepareHistory(path: string): string | undefined {
  try {
    mkdirSync(dirname(path), {recursive: true, mode: 0o700})
    closeSync(openSync(path, 'a', 0o600))
    chmodSync(path, 0o600)
    accessSync(path, constants.R_OK | constants.W_OK)
    return undefined
  } catch (error) {
    return `The history ${path} cannot be used: ${describeErrno(error)}.`
  }
}

/** A line that must not be kept: it has, or may have, a password in it. */
export function isSecret(line: string): boolean {
  return mayHavePassword(line.replace(/^\s*(kv\s+)?(exec\s+)?/i, ''))
}
