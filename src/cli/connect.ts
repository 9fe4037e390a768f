/** From flags to a connection: the address, the password, and errors that name what was typed. */
import {readPasswordLine} from './secret-line.ts'

export {nodeAddresses, requireAddress} from './addresses.ts'

export interface ConnectFlags {
  readonly node: string
  /** Name of a context, see contexts.ts; `node` is what came of it. */
  readonly context?: string | undefined
  readonly 'password-file'?: string | undefined
}

/**
 * The password: first line of the file, else KV_PASSWORD, else none. It is never a flag's value: those are seen by
 * every user of the machine. Errors: E_USAGE if the file cannot be read, is no text, or its first line is empty.
 */
export function readPassword(file: string | undefined): string | undefined {
  if (file !== undefined) return readPasswordLine(file)
  // $(cat FILE) leaves the carriage return of a Windows file.
  return process.env['KV_PASSWORD']?.replace(/[\r\n]+$/, '') || undefined
}
