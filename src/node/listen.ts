/** Listens on a port for clients or peers, and explains why if that fails. */
import {once} from 'node:events'
import {chmod, lstat, rm} from 'node:fs/promises'
import {connect, createServer} from 'node:net'
import {describeErrno, errnoCode} from '../disk/durable-file.ts'
import {KvError} from '../errors.ts'
import type {ListenOptions, Server} from 'node:net'

export interface Purpose {
  /** The port's name in error messages, such as `port` or `peer port`. */
  readonly name: string
  /** The flag that sets this port, for error hints. */
  readonly flag: string
  /** The flag that sets this port's address, for error hints. The default is `--host`. */
  readonly hostFlag?: string
  /** True if all cores of a machine listen on this port, and accept its connections in turn. */
  readonly isShared?: boolean
}

export const CLIENT_PORT: Purpose = {name: 'port', flag: '--port'}
export const STANDALONE_PORT: Purpose = {name: 'standalone port', flag: '--standalone-port', isShared: true}
export const SENTINEL_PORT: Purpose = {name: 'sentinel port', flag: '--sentinel-port', isShared: true}
export const REPLICA_PORT: Purpose = {name: 'replica port', flag: '--replica-port', isShared: true}
export const STANDALONE_TLS_PORT: Purpose = {name: 'TLS port', flag: '--standalone-tls-port', isShared: true}
export const TLS_PORT: Purpose = {name: 'TLS port', flag: '--tls-port'}

/** The lowest limit for a Unix socket's path on the supported systems. A longer path would be silently truncated. */
const SOCKET_PATH_BYTES_MAX = 103
/** By default, the owner and the group may use the Unix socket. */
const SOCKET_MODE = 0o660

/** Removes a Unix socket that a killed process has left behind. Errors: E_PORT_IN_USE, E_USAGE. */
export async function clearSocketPath(path: string): Promise<void> {
  const other = 'choose another with --unix-socket'
  if (Buffer.byteLength(path) > SOCKET_PATH_BYTES_MAX)
    throw new KvError(
      'E_USAGE',
      `the path of a Unix socket may have ${SOCKET_PATH_BYTES_MAX} bytes, and ${path} has more`,
      other,
    )
  const found = await lstat(path).catch(() => null)
  if (found === null) return
  if (!found.isSocket()) throw new KvError('E_PORT_IN_USE', `${path} is there already, and is not a socket`, other)
  const probe = connect(path)
  const code = await once(probe, 'connect').then(() => '', errnoCode)
  probe.destroy()
  if (code !== 'ECONNREFUSED') throw new KvError('E_PORT_IN_USE', `another process listens on ${path}`, other)
  await rm(path, {force: true})
}

/**
 * `isShared` is true if all cores of a machine listen on the path. Their supervisor has then already removed any old
 * socket. Errors: E_PORT_IN_USE, E_ADDRESS, E_USAGE.
 */
export async function listenOnPath(server: Server, path: string, isShared: boolean, mode = SOCKET_MODE): Promise<void> {
  if (!isShared) await clearSocketPath(path)
  try {
    await once(server.listen({path, exclusive: !isShared}), 'listening')
    await chmod(path, mode)
  } catch (error) {
    const hint = 'name a path in a folder that exists, and that this user may write'
    throw new KvError('E_ADDRESS', `cannot listen on ${path}: ${describeErrno(error)}`, hint)
  }
}

/**
 * Checks that the port can be bound, before a start that may take long. Resolves with the port, or for 0 with a free
 * one, when it is free again. Errors: E_PORT_IN_USE, E_ADDRESS.
 */
export async function tryPort(host: string, port: number): Promise<number> {
  const server = createServer((socket) => socket.destroy())
  const bound = await listenOn(server, {host, port}, CLIENT_PORT)
  await new Promise((resolve) => server.close(resolve))
  return bound
}

/** Resolves with the bound port. Port 0 picks any free one. Errors: E_PORT_IN_USE, E_ADDRESS. */
export function listenOn(
  server: Server,
  options: ListenOptions & {host: string; port: number},
  purpose: Purpose,
): Promise<number> {
  const {host, port} = options
  return new Promise((resolve, reject) => {
    const fail = (error: NodeJS.ErrnoException): void => {
      server.off('listening', begun)
      reject(listenError(error, host, port, purpose))
    }
    const begun = (): void => {
      server.off('error', fail)
      const address = server.address()
      resolve(typeof address === 'object' && address ? address.port : port)
    }
    server.once('error', fail)
    try {
      server.listen({...options, exclusive: !purpose.isShared}, begun)
    } catch (error) {
      server.off('error', fail)
      fail(error as NodeJS.ErrnoException)
    }
  })
}

function listenError(
  error: NodeJS.ErrnoException,
  host: string,
  port: number,
  {name, flag, hostFlag = '--host'}: Purpose,
): KvError {
  if (error.code === 'EADDRINUSE') {
    return new KvError(
      'E_PORT_IN_USE',
      `${name} ${port} is in use on ${host}`,
      `choose another with ${flag}, or find its owner: ss -ltnp 'sport = :${port}'`,
    )
  }
  if (error.code === 'EADDRNOTAVAIL' || error.code === 'ENOTFOUND') {
    return new KvError(
      'E_ADDRESS',
      `${host} is not an address of this machine`,
      `choose another with ${hostFlag}, for instance 127.0.0.1`,
    )
  }
  if (error.code === 'EACCES') {
    return new KvError(
      'E_PORT_IN_USE',
      `${name} ${port} may not be used by this user`,
      `choose a port above 1023 with ${flag}`,
    )
  }
  return new KvError('E_ADDRESS', `cannot listen on ${name} ${port} of ${host}: ${error.message}`)
}

/** Parses the address to announce to clients: `host`, `host:port`, `[::1]:port`, or a bare IPv6 address. */
export function announced(text: string, port: number): {host: string; port: number} {
  const match = /^(?:\[(.+)\](?::(\d+))?|([^:]*):(\d+))$/.exec(text)
  const host = match ? (match[1] ?? match[3]!) : text
  return {host: isWildcard(host) ? '127.0.0.1' : host, port: Number(match?.[2] ?? match?.[4] ?? port)}
}

function isWildcard(host: string): boolean {
  return host === '0.0.0.0' || host === '::' || host === ''
}
