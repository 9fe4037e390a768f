/**
 * Keeps a node at least as protected as Redis would be with the same configuration. The check depends on the users in
 * force, so a node runs it with its stored users, and again with those of its cluster or its loaded data. After the
 * start, protected mode takes over.
 */
import {KvError} from '../../errors.ts'
import {isLoopback} from '../../base/address.ts'
import {isExposed} from './exposure.ts'
import type {Engine} from '../../core/engine.ts'
import type {NodeOptions} from '../options.ts'

export function beginProtection({restrictions}: Engine, {configuration}: NodeOptions): void {
  restrictions.isProtectedMode = configuration?.protection?.protectedMode !== undefined
  restrictions.disableForGood(configuration?.protection?.disabledCommands ?? [])
}

/** Throws E_CONFIG if the configuration asks for protection, and the default user has no password. */
export function requireProtected({users}: Engine, options: NodeOptions): void {
  if (!users.isOpen) return
  const {password, closedTcp, protectedMode, isProxiedOutside} = options.configuration?.protection ?? {}
  const refuse = (origin: string | undefined, text: string, hint: string): void => {
    if (origin !== undefined) throw new KvError('E_CONFIG', `${origin}: ${text}.`, hint)
  }
  refuse(
    password,
    'requirepass has no effect, because the user default has the rule nopass',
    'Give that user a password instead of nopass, or remove requirepass.',
  )
  refuse(
    closedTcp,
    'the file turns TCP off, but a node always has a cluster port, which anybody on this machine could use',
    'Add requirepass or password-file.',
  )
  refuse(
    isExposed(options) || isProxiedOutside ? protectedMode : undefined,
    'other machines could use the data without a password, which protected mode forbids',
    'Give a password in --password-file FILE, KV_PASSWORD or requirepass. To let everybody in, add --allow-open (in a file: protected-mode no).',
  )
}

/** True if protected mode keeps out a client at this IP address. */
export function isKeptOut({restrictions, users}: Engine, host: string): boolean {
  return restrictions.isProtectedMode && users.isOpen && !isLoopback(host)
}
