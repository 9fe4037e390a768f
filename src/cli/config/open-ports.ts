/**
 * Keeps other machines out of a node that has no password, or no secret. The rules are the same for flags, variables
 * and the configuration file, and only an explicit flag or directive lifts them.
 */
import {randomBytes} from 'node:crypto'
import {join} from 'node:path'
import {isExposed} from '../../node/security/exposure.ts'
import {coresIn} from '../../supervisor/folder-names.ts'
import {configError, isYes} from './config-file.ts'
import type {Configuration, NodeOptions} from '../../node/options.ts'
import type {FileValues} from './file-values.ts'

const ADD_SECRET =
  'Give every node --secret-file FILE (in a file: secret-file), with the same random line in each file.'

export interface PortRules {
  /** Where the addresses to listen on come from, such as `--host`. */
  readonly hostOrigin: string
  readonly allowsOpenPeers: boolean
  readonly file: FileValues | null
  /** Gets a sentence for the operator. */
  note(text: string): void
}

/** Adds protected mode and, if necessary, a secret. Errors: E_CONFIG. */
export async function withGuardedPorts(options: NodeOptions, rules: PortRules): Promise<NodeOptions> {
  const protectedMode = protectedModeOf(options, rules)
  const given: Configuration = options.configuration ?? {hasFile: false, settings: [], users: [], origins: {}}
  const secret = await secretOf(options, rules, protectedMode !== undefined)
  return {
    ...options,
    ...(secret !== undefined && {secret}),
    configuration: {...given, protection: {...given.protection, protectedMode}},
  }
}

/** Returns the origin of the request for protected mode, or undefined if it is off. Errors: E_CONFIG. */
function protectedModeOf(options: NodeOptions, {file, hostOrigin}: PortRules): string | undefined {
  const mode = file?.last('protected-mode')
  if (options.allowsOpen || (mode && !isYes(mode))) return undefined
  const needsCertificate = options.tls?.isOnly === true && options.tls.authClients === 'yes'
  return (mode ?? file?.last('bind'))?.origin ?? (isExposed(options) && !needsCertificate ? hostOrigin : undefined)
}

/**
 * Redis' password also guards replication. In kv the cluster secret does that: without one, anybody who reaches the
 * peer port can join and copy the data. With TLS alone that takes a certificate, which an application may have. A node
 * that is alone gets a random secret, so that a single server needs only a password.
 *
 * A secret cannot be added node by node. So a cluster that has been relying on certificates goes on with a warning.
 * Errors: E_CONFIG.
 */
async function secretOf(options: NodeOptions, rules: PortRules, isProtected: boolean): Promise<string | undefined> {
  const {secret, password, aclFile, configuration, tls, bootstrapExpect} = options
  if (secret !== undefined || rules.allowsOpenPeers || !isExposed(options)) return secret
  const {hasUsers, knowsOthers} = await pastIn(options)
  const hasLogins = password !== undefined || aclFile !== undefined || (configuration?.users.length ?? 0) > 0
  if (!hasLogins && !(isProtected && hasUsers)) return undefined
  const origin = rules.file?.password?.origin ?? configuration?.users[0]?.origin ?? rules.hostOrigin
  if (tls?.isOnly && (knowsOthers || (options.join !== undefined && bootstrapExpect === undefined))) {
    const risk = 'whoever has a server certificate of this CA can join and copy the data'
    return void rules.note(`${origin}: ${risk}. Stop the cluster. ${ADD_SECRET}`)
  }
  if (knowsOthers || options.join !== undefined) {
    const text = 'the password does not protect the peer port, where anybody could join and copy the data'
    throw configError({origin}, text, `${ADD_SECRET} If a firewall protects that port, add --allow-open-peers instead.`)
  }
  rules.note(
    `${origin}: no other node can join this one, because the password does not protect the peer port. ${ADD_SECRET}`,
  )
  return randomBytes(32).toString('hex')
}

/** `knowsOthers` is true if the node's cluster had members other than the node's own cores. */
async function pastIn({dataDir, dataLog}: NodeOptions): Promise<{hasUsers: boolean; knowsOthers: boolean}> {
  const {LOG_NODE_DIR, pastOf} = await import('../../node/lifecycle/data-dir.ts')
  const folder = dataLog ? join(dataLog.dir, LOG_NODE_DIR) : dataDir
  if (folder === undefined) return {hasUsers: false, knowsOthers: false}
  const {hasUsers, otherCount} = await pastOf(folder)
  return {hasUsers, knowsOthers: otherCount > (await coresIn(folder)).length}
}
