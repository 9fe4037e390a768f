/** Command lines that we print for people to paste into their shell. */
import {basename, delimiter, dirname, isAbsolute} from 'node:path'
import {formatAddress, type Address} from '../../base/address.ts'

/**
 * How the person who reads our hints would start us: `./bin/kv` in a checkout, `kv` if that is on the PATH. bin/kv
 * passes on the name it was called by in KV_COMMAND.
 */
export function selfCommand(env: NodeJS.ProcessEnv = process.env): string {
  const calledAs = env['KV_COMMAND']
  if (calledAs === undefined || calledAs === '') return 'kv'
  const isOnPath = (env['PATH'] ?? '').split(delimiter).includes(dirname(calledAs))
  return isAbsolute(calledAs) && isOnPath ? basename(calledAs) : calledAs
}

/** Replaces the `kv` of commands in backticks with the name by which this user runs it. */
export function personalHint(hint: string): string {
  return hint.replaceAll('`kv ', `\`${selfCommand()} `)
}

/** An address in a command line: zsh takes the brackets of `[::1]:7379` for a pattern of file names. */
export function shellAddress(address: Address): string {
  return shellQuote(formatAddress(address))
}

/** One word for a POSIX shell, quoted if it needs to be. */
export function shellQuote(word: string): string {
  return /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`
}
