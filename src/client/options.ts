/** The client's options, their defaults and their validation. */
import {parseAddress, type Address} from '../base/address.ts'
import {DEFAULT_PORT} from '../constants.ts'
import {ClientError} from './errors.ts'
import {warnOfNearMisses} from './known-options.ts'
import {secureContextOf} from './connection/tls.ts'
import type {Access, TlsOptions} from './connection/access.ts'
import {isUrl, parseServerUrl, serversOf, type Servers, type ServerUrl} from './connection/server-url.ts'
import {CLIENT_CONNECT_TIMEOUT_MS} from './limits.ts'

/** The client library gives up on an operation after this: redirects, reconnects and retries included. */
export const CLIENT_OPERATION_TIMEOUT_MS = 15_000
/**
 * The client library's default reply timeout. It is long enough for a failover, and short enough that a read can be
 * retried within the operation's timeout.
 */
export const CLIENT_LIBRARY_REPLY_TIMEOUT_MS = 5_000
/** A server that failed is tried again after this, doubled with each failure that follows, up to the maximum. */
const CLIENT_BACKOFF_BASE_MS = 25
const CLIENT_BACKOFF_MAX_MS = 1_000
/** This fraction of each delay is random, so that clients that lost a server together do not reconnect together. */
const CLIENT_BACKOFF_JITTER = 0.5

/** The delay before a failed server is tried again. */
export interface BackoffOptions {
  /** The delay after the first failure, in milliseconds. It doubles with each further failure. Default 25. */
  readonly baseMs?: number
  /** The longest delay, in milliseconds. Default 1,000. */
  readonly maxMs?: number
  /** The fraction of each delay that is random, 0 to 1. Default 0.5: between half of the delay and all of it. */
  readonly jitter?: number
}

export interface ConnectOptions {
  /** The time limit for establishing a TCP connection to a node, in milliseconds. Default 2,000. */
  readonly connectTimeoutMs?: number
  /**
   * The time limit for a reply in milliseconds, counted from when the request was written; 0: no limit. Default 5,000.
   */
  readonly replyTimeoutMs?: number
  /**
   * The time limit for a whole operation in milliseconds, including connecting, redirects and retries; 0: no limit.
   * Default 15,000. Each call can set its own.
   */
  readonly timeoutMs?: number
  /** The ACL user to log in as. Default: `default`. */
  readonly user?: string | undefined
  readonly password?: string | undefined
  /** Enables TLS. With `true`, the nodes' certificates must be signed by a CA that Node.js trusts. */
  readonly tls?: boolean | TlsOptions | undefined
  /**
   * The database to use, through a standalone port. The client finds those ports from any address of the cluster. Any
   * keys of a database can be used together in one command or transaction.
   */
  readonly db?: number | undefined
  /**
   * A write whose reply is lost is sent again, and the cluster runs it only once. Default true. False saves CPU, and
   * such a write fails with the outcome `maybe`.
   */
  readonly exactlyOnce?: boolean
  readonly backoff?: BackoffOptions
  /** Aborting this signal closes the client at once. Calls in progress fail with E_INTERRUPTED. */
  readonly signal?: AbortSignal | undefined
}

/** Options that every call accepts. */
export interface CallOptions {
  /**
   * Aborting this signal cancels the call. It fails with E_INTERRUPTED (E_TIMEOUT for `AbortSignal.timeout`), and the
   * error's `outcome` shows whether the request may have run.
   */
  readonly signal?: AbortSignal | undefined
  /** The time limit for this whole call, in milliseconds. Overrides the client's `timeoutMs`. */
  readonly timeoutMs?: number
  /**
   * Declares that running the call twice is harmless, so the client may retry it when the outcome is unknown. Reads are
   * always retried. Take care: a retried SET may overwrite what another client wrote in between.
   */
  readonly idempotent?: boolean
}

/** Options of a call that can block until data arrives. */
export interface WaitOptions extends CallOptions {
  /**
   * If there is no data, blocks for up to this many milliseconds; 0: forever. Without this option the call does not
   * block. `timeoutMs` is separate, and runs only while no node can be reached. If the node dies meanwhile, the call
   * gets the value that was already popped for it, or keeps waiting.
   */
  readonly waitMs?: number | undefined
}

/** The client's options, validated and with all defaults filled in. */
export interface Settings {
  readonly connectTimeoutMs: number
  readonly replyTimeoutMs: number
  /** Infinity = for ever. */
  readonly timeoutMs: number
  readonly access: Access
  readonly db: number | undefined
  readonly exactlyOnce: boolean
  readonly backoff: Required<BackoffOptions>
  readonly signal: AbortSignal | undefined
  /** For kv's own tools: errors keep the hints that name flags, and connections ask for no pushes and stay open. */
  readonly isTool?: boolean
}

/** Errors: E_USAGE, with the name of the option. */
export function readOptions(options: ConnectOptions): Settings {
  warnOfNearMisses('connect', options)
  const {connectTimeoutMs, replyTimeoutMs, timeoutMs, db, exactlyOnce = true, backoff = {}, signal} = options
  if (typeof exactlyOnce !== 'boolean') throw wrongOption('exactlyOnce', exactlyOnce, 'true or false')
  if (db !== undefined && !(Number.isSafeInteger(db) && db >= 0))
    throw wrongOption('db', db, 'a whole number, 0 or more')
  const baseMs = milliseconds('backoff.baseMs', backoff.baseMs, CLIENT_BACKOFF_BASE_MS, 1)
  const maxMs = milliseconds('backoff.maxMs', backoff.maxMs, Math.max(baseMs, CLIENT_BACKOFF_MAX_MS), baseMs)
  const {jitter = CLIENT_BACKOFF_JITTER} = backoff
  if (!(jitter >= 0 && jitter <= 1)) throw wrongOption('backoff.jitter', jitter, 'a number from 0 to 1')
  return {
    connectTimeoutMs: milliseconds('connectTimeoutMs', connectTimeoutMs, CLIENT_CONNECT_TIMEOUT_MS, 1),
    replyTimeoutMs: milliseconds('replyTimeoutMs', replyTimeoutMs, CLIENT_LIBRARY_REPLY_TIMEOUT_MS, 0),
    timeoutMs: limitMs(milliseconds('timeoutMs', timeoutMs, CLIENT_OPERATION_TIMEOUT_MS, 0)),
    access: readAccess(options),
    db,
    exactlyOnce,
    backoff: {baseMs, maxMs, jitter},
    signal,
  }
}

function readAccess({user, password, tls}: ConnectOptions): Access {
  if (user !== undefined && typeof user !== 'string') throw wrongOption('user', user, 'a string')
  if (password !== undefined && typeof password !== 'string')
    throw wrongOption('password', `a ${typeof password}`, 'a string')
  if (!tls) return {user, password}
  if (tls !== true && typeof tls !== 'object') throw wrongOption('tls', `a ${typeof tls}`, 'true, or {ca, cert, key}')
  const own = tls === true ? {} : tls
  warnOfNearMisses('tls', own)
  secureContextOf(own)
  return {user, password, tls: own}
}

/** The limit of one call. Errors: E_USAGE. */
export function callLimitMs(options: CallOptions | undefined, settings: Settings): number {
  if (options) warnOfNearMisses('call', options)
  if (options?.timeoutMs === undefined) return settings.timeoutMs
  return limitMs(milliseconds('timeoutMs', options.timeoutMs, 0, 0))
}

/** How long the call may wait; Infinity: for ever, undefined: not at all. Errors: E_USAGE. */
export function waitLimitMs({waitMs}: WaitOptions): number | undefined {
  return waitMs === undefined ? undefined : limitMs(milliseconds('waitMs', waitMs, 0, 0))
}

type Given = string | Address

/**
 * Parses a caller's addresses: one, an array, or a comma-separated string. Each is `host:port`, `host` (port 7379), a
 * URL (server-url.ts) or `{host, port}`. Errors: E_USAGE.
 */
export function readServers(given: Given | readonly Given[]): Servers {
  const list = (Array.isArray(given) ? (given as readonly Given[]) : [given as Given]).flatMap((one) =>
    typeof one === 'string' && !isUrl(one) ? one.split(',').map((part) => part.trim()) : [one],
  )
  if (list.length === 0) throw new ClientError('E_USAGE', 'none', 'No address is given.', 'Name at least one node.')
  return serversOf(list.map(readServer))
}

function readServer(one: Given): ServerUrl {
  if (typeof one === 'string' && isUrl(one)) return parseServerUrl(one.trim())
  const address = typeof one === 'string' ? parseAddress(one, DEFAULT_PORT) : one
  if (typeof address?.host === 'string' && Number.isInteger(address.port)) return {address, password: undefined}
  throw new ClientError(
    'E_USAGE',
    'none',
    `${JSON.stringify(one)} is not an address.`,
    'Write "host:port", for example "127.0.0.1:7379".',
  )
}

function limitMs(ms: number): number {
  return ms === 0 ? Infinity : ms
}

function milliseconds(name: string, given: number | undefined, standard: number, min: number): number {
  if (given === undefined) return standard
  if (typeof given === 'number' && given >= min && given <= 2 ** 31 - 1) return given
  throw wrongOption(name, given, `a number of milliseconds, ${min} or more`)
}

function wrongOption(name: string, given: unknown, wanted: string): ClientError {
  return new ClientError('E_USAGE', 'none', `${name} is ${String(given)}.`, `It must be ${wanted}.`)
}
