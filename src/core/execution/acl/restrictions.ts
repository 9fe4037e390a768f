/**
 * Limits that a node applies to every client, whatever its user's permissions. A configuration file or a migration
 * brings them from Redis.
 */
import {BULK_BYTES_MAX, REQUEST_BYTES_MAX} from '../../../constants.ts'
import type {RequestLimits} from '../../../resp/request-decoder.ts'
import type {CommandTable} from '../command/command-table.ts'
import type {Command} from '../command/command.ts'

export const ERR_PROTECTED =
  'DENIED kv is running in protected mode because protected mode is enabled and no password is set for the default user. In this mode connections are only accepted from the loopback interface. Give that user a password, or send CONFIG SET protected-mode no from this machine.'

export function disabledError({fullName}: Command): string {
  const [name] = fullName.split('|')
  if (name === 'debug')
    return 'ERR DEBUG command not allowed. It needs enable-debug-command yes in the configuration file, and must not be in the setting disabled-commands.'
  return `ERR unknown command '${name}': rename-command or the setting disabled-commands has removed it`
}

export class Restrictions implements RequestLimits {
  /** While `default` needs no password, only this machine may connect. */
  isProtectedMode = false
  /** The longest argument, and the longest string that a command may build. */
  bulkBytesMax = BULK_BYTES_MAX
  requestBytesMax = REQUEST_BYTES_MAX
  readonly #table: CommandTable
  #ofFile: readonly string[] = []
  #ofSetting: readonly string[] = []

  constructor(table: CommandTable) {
    this.#table = table
  }

  /** The commands that the setting disabled-commands names. */
  get disabled(): readonly string[] {
    return this.#ofSetting
  }

  set disabled(names: readonly string[]) {
    this.#ofSetting = names
    this.#mark()
  }

  /** Disables these commands permanently: no client can enable them again. */
  disableForGood(names: readonly string[]): void {
    this.#ofFile = names
    this.#mark()
  }

  #mark(): void {
    const names = new Set([...this.#ofFile, ...this.#ofSetting])
    for (const [name, {family}] of this.#table.byName) for (const one of family) one.isDisabled = names.has(name)
  }
}
