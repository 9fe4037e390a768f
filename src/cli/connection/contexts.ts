/**
 * Contexts are names for clusters, so that users need not type addresses. They are stored in one file that only the
 * user can read. It has no passwords or keys, only the names of the files that hold them.
 *
 * A command picks its node in this order: --node, --context, KV_NODE, KV_CONTEXT, the `kv start` that runs in
 * the working directory, the current context, 127.0.0.1:7379.
 */
import {chmodSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync} from 'node:fs'
import {dirname, join, resolve} from 'node:path'
import {decodeText} from '../../disk/text-file.ts'
import {KvError} from '../../errors.ts'
import {nodeAddresses} from '../../tools/text/addresses.ts'
import {wantsTls, type AccessFlags, type ConnectFlags} from './connect.ts'
import {serverHere, type LocalServer} from './local-server.ts'
import {shellQuote} from '../../tools/text/shell-quote.ts'
import {xdgFolder} from '../../disk/xdg.ts'

const VERSION = 1
const NAME = /^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$/

export interface Context {
  /** As `--node` takes it. */
  readonly node: string
  readonly user?: string
  readonly tls?: true
  /** Absolute paths. */
  readonly passwordFile?: string
  readonly ca?: string
  readonly cert?: string
  readonly certKey?: string
}

const FILES = {passwordFile: 'password-file', ca: 'ca', cert: 'cert', certKey: 'cert-key'} as const

/** The access flags that a context implies. KV_PASSWORD takes precedence over its password file. */
export function accessFlagsOf(context: Context, env: Env = process.env): AccessFlags {
  const {user, tls, passwordFile, ca, cert, certKey} = context
  return {user, tls, ca, cert, 'cert-key': certKey, 'password-file': env['KV_PASSWORD'] ? undefined : passwordFile}
}

export interface Contexts {
  readonly current: string | null
  readonly byName: ReadonlyMap<string, Context>
}

type Env = Readonly<Record<string, string | undefined>>

export function contextsPath(env: Env = process.env): string {
  return join(xdgFolder('XDG_CONFIG_HOME', env), 'kv', 'contexts.json')
}

/**
 * Returns no contexts if the file does not exist. Errors: E_CONTEXT if it cannot be read, or is not a contexts file.
 */
export function readContexts(path = contextsPath()): Contexts {
  let bytes: Buffer
  try {
    bytes = readFileSync(path)
  } catch (error) {
    const {code} = error as NodeJS.ErrnoException
    if (code === 'ENOENT') return {current: null, byName: new Map()}
    throw new KvError(
      'E_CONTEXT',
      `The contexts in ${path} cannot be read (${code}).`,
      `Look at it with: ls -l ${shellQuote(path)}`,
    )
  }
  const text = decodeText(bytes, (why, hint) => new KvError('E_CONTEXT', `The contexts file ${path} ${why}.`, hint))
  const contexts = parseContexts(text)
  if (typeof contexts !== 'string') return contexts
  throw new KvError(
    'E_CONTEXT',
    `${path} cannot be used: ${contexts}.`,
    `Fix it in an editor, or start without it: mv ${shellQuote(path)} ${shellQuote(`${path}.damaged`)}`,
  )
}

/** If the file is invalid, returns a string that describes the problem. */
function parseContexts(text: string): Contexts | string {
  let value: {version?: unknown; current?: unknown; contexts?: unknown} | null
  try {
    value = JSON.parse(text) as typeof value
  } catch (error) {
    return `it is not valid JSON (${(error as Error).message.replace(/\s+/g, ' ').replace(/\p{C}/gu, '?')})`
  }
  const {version, current, contexts} = value ?? {}
  if (typeof contexts !== 'object' || contexts === null || Array.isArray(contexts)) return 'it has no object "contexts"'
  if (version !== VERSION) return `its "version" is not ${VERSION}`
  const entries = Object.entries(contexts as Readonly<Record<string, Context | null>>)
  const isComplete = (one: Context | null): boolean =>
    typeof one?.node === 'string' &&
    [one.user, one.passwordFile, one.ca, one.cert, one.certKey].every((field = '') => typeof field === 'string')
  const [broken] = entries.find(([, one]) => !isComplete(one)) ?? []
  if (broken !== undefined)
    return `the context ${JSON.stringify(broken)} lacks "node", or has a value that is not a string`
  if (current !== null && typeof current !== 'string') return 'its "current" is neither a name nor null'
  return {current, byName: new Map(entries as [string, Context][])}
}

/** Replaces the file atomically, so that a reader sees the old or the new one. Errors: E_CONTEXT. */
function writeContexts({current, byName}: Contexts, path = contextsPath()): void {
  const contexts = Object.fromEntries([...byName].sort(([a], [b]) => a.localeCompare(b)))
  const temporary = `${path}.${process.pid}.tmp`
  try {
    mkdirSync(dirname(path), {recursive: true, mode: 0o700})
    writeFileSync(temporary, `${JSON.stringify({version: VERSION, current, contexts}, null, 2)}\n`, {mode: 0o600})
    chmodSync(temporary, 0o600)
    renameSync(temporary, path)
  } catch (error) {
    rmSync(temporary, {force: true})
    const {code} = error as NodeJS.ErrnoException
    throw new KvError(
      'E_CONTEXT',
      `The contexts in ${path} cannot be written (${code}).`,
      'Set XDG_CONFIG_HOME to the absolute path of a folder that you can write to.',
    )
  }
}

/** The first context becomes the current one. Errors: E_USAGE for an invalid name or address, E_CONTEXT. */
export function addContext(name: string, flags: ConnectFlags): Contexts {
  if (!NAME.test(name)) {
    throw new KvError(
      'E_USAGE',
      `"${name}" is not a valid context name.`,
      'Use letters and digits, and . _ - after the first character.',
    )
  }
  const {node, user} = flags
  nodeAddresses(node)
  const {current, byName} = readContexts()
  const files = Object.entries(FILES).flatMap(([field, flag]) =>
    flags[flag] ? [[field, resolve(flags[flag])] as const] : [],
  )
  const context: Context = {
    node,
    ...(user && {user}),
    ...(wantsTls(flags) && {tls: true}),
    ...Object.fromEntries(files),
  }
  const next = {current: current ?? name, byName: new Map(byName).set(name, context)}
  writeContexts(next)
  return next
}

/** Errors: E_NOT_FOUND, E_CONTEXT. */
export function useContext(name: string): Context {
  const contexts = readContexts()
  const context = requireContext(contexts, name)
  writeContexts({...contexts, current: name})
  return context
}

/** Removing the current context leaves no context current. Errors: E_NOT_FOUND, E_CONTEXT. */
export function removeContext(name: string): Contexts {
  const contexts = readContexts()
  if (!contexts.byName.has(name))
    throw new KvError('E_NOT_FOUND', `There is no context "${name}".`, 'See `kv context list`.')
  const byName = new Map(contexts.byName)
  byName.delete(name)
  const next = {current: contexts.current === name ? null : contexts.current, byName}
  writeContexts(next)
  return next
}

function requireContext({byName}: Contexts, name: string): Context {
  const context = byName.get(name)
  if (context) return context
  const names = [...byName.keys()].join(', ')
  const hint =
    byName.size === 0
      ? `Create it: \`kv context add ${NAME.test(name) ? name : 'NAME'} --node host:port\`.`
      : `There are: ${names}.`
  throw new KvError('E_NOT_FOUND', `There is no context "${name}".`, hint)
}

/**
 * The context to use when no node is named: the one with this name, else the `kv start` of this folder, else the
 * current one, else null. Errors: E_NOT_FOUND, E_CONTEXT.
 */
export function chosenContext(name: string | undefined): Context | LocalServer | null {
  if (name !== undefined && name !== '') return requireContext(readContexts(), name)
  const server = serverHere()
  if (server) return server
  const contexts = readContexts()
  return contexts.current === null ? null : requireContext(contexts, contexts.current)
}
