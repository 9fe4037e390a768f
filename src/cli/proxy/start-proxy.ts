/**
 * Starts `kv proxy`: checks the given nodes, and opens the ports. It listens, accepts TLS and serves its admin port
 * with a node's own code.
 */
import {createServer, type Server, type Socket} from 'node:net'
import {ONLY_TLS} from '../../base/tls-words.ts'
import {TCP_KEEPALIVE_S} from '../../constants.ts'
import {KvError} from '../../errors.ts'
import {AdminServer} from '../../node/admin/admin-server.ts'
import {clientsThatFit} from '../../node/clients/descriptors.ts'
import {CLIENT_PORT, listenOn, listenOnPath} from '../../node/listen.ts'
import {certificateRefusal} from '../../node/security/client-certificate.ts'
import {Certificates} from '../../node/tls/certificates.ts'
import {TlsAcceptor, certificateOf, isEncrypted} from '../../node/tls/tls-acceptor.ts'
import {Proxy, type ProxyOptions} from '../../proxy/proxy.ts'
import {turnAway} from '../../sockets/linger.ts'
import {collectBuffers} from './collect-buffers.ts'
import {proxyRoutes} from './proxy-admin.ts'
import type {TlsSettings} from '../../node/options.ts'
import type {ProxyLog} from '../../proxy/host.ts'

/** After a restart all clients connect at once. */
const BACKLOG = 4096

export interface ProxyStart extends ProxyOptions {
  readonly hosts: readonly string[]
  /** Null: only the socket. */
  readonly port: number | null
  readonly socket: {readonly path: string; readonly mode: number | undefined} | null
  readonly admin: {readonly host: string; readonly port: number} | null
  /** The TLS settings for client connections. */
  readonly tls: TlsSettings | null
  readonly drainMs: number
}

export interface RunningProxy {
  readonly port: number | null
  readonly adminPort: number | null
  /** Stops accepting, and lets the clients finish. */
  drain(): Promise<void>
  close(): void
}

/**
 * A proxy may start before its cluster, so nodes that do not answer are no error. Errors: E_USAGE, E_TLS,
 * E_PORT_IN_USE, E_ADDRESS.
 */
export async function startProxy(options: ProxyStart, log: ProxyLog): Promise<RunningProxy> {
  const certificates = options.tls && Certificates.ofProxy(options.tls, log)
  const proxy = new Proxy({...options, maxClients: clientsAllowed(options, log)}, log)
  const acceptor = acceptorFor(proxy, certificates, options)
  const admin = options.admin && new AdminServer(proxyRoutes(proxy), certificates)
  const collecting = collectBuffers()
  const servers: Server[] = []
  const serverFor = (take: (socket: Socket) => void): Server => {
    const server = createServer({allowHalfOpen: true, pauseOnConnect: certificates === null}, take)
    servers.push(server)
    return server
  }
  const stopAccepting = (): void => {
    for (const server of servers.splice(0)) server.close()
    acceptor.close()
  }
  const close = (): void => {
    stopAccepting()
    clearInterval(collecting)
    proxy.close()
    admin?.stop()
    certificates?.stop()
  }
  try {
    await proxy.surveyed()
    requireStandalonePort(proxy)
    let {port} = options
    for (const host of options.hosts)
      if (port !== null)
        port = await listenOn(
          serverFor((socket) => acceptor.take(socket)),
          {host, port, backlog: BACKLOG},
          CLIENT_PORT,
        )
    if (options.socket)
      await listenOnSocket(
        serverFor((socket) => proxy.accept(socket)),
        options.socket,
      )
    // Accepting fails when the process has no descriptor left.
    for (const server of servers)
      server.on('error', ({message}) => log.warn({error: message}, 'cannot accept a client'))
    const adminPort = admin && (await admin.listen(options.admin.host, options.admin.port))
    certificates?.watch()
    const drain = async (): Promise<void> => {
      stopAccepting()
      await proxy.drain(options.drainMs)
      close()
    }
    return {port, adminPort, drain, close}
  } catch (error) {
    close()
    throw error
  }
}

/** Each client takes two file descriptors. Beyond the limit clients would be disconnected without a message. */
function clientsAllowed({maxClients}: ProxyStart, log: ProxyLog): number {
  const fitting = Math.ceil(clientsThatFit() / 2)
  if (fitting < maxClients)
    log.warn(
      {maxClients: fitting},
      'the limit on open files allows fewer clients than --max-clients: raise it with ulimit -n',
    )
  return Math.min(fitting, maxClients)
}

function acceptorFor(proxy: Proxy, certificates: Certificates | null, {tls, maxClients}: ProxyStart): TlsAcceptor {
  return new TlsAcceptor(certificates, {
    asksForCertificate: tls !== null && tls.authClients !== 'no',
    refusal: `-ERR ${ONLY_TLS}\r\n`,
    patience: {idleTimeoutS: 0, keepAliveS: TCP_KEEPALIVE_S},
    waitingMax: () => maxClients,
    enter: (socket) => {
      const refusal = tls !== null && isEncrypted(socket) ? certificateRefusal(certificateOf(socket), tls) : null
      if (refusal === null) proxy.accept(socket)
      else turnAway(socket, `-ERR ${refusal}\r\n`)
    },
    refused: (client, why) => proxy.log.debug({client}, `a client is refused: ${why}`),
  })
}

/** Rewrites the hint of an error, because a node's flag for the socket has another name. Errors: as `listenOnPath`. */
async function listenOnSocket(server: Server, {path, mode}: NonNullable<ProxyStart['socket']>): Promise<void> {
  try {
    await listenOnPath(server, path, false, mode)
  } catch (error) {
    if (!(error instanceof KvError)) throw error
    throw new KvError(error.code, error.message, error.hint?.replace('--unix-socket', '--socket'))
  }
}

/** Errors: E_USAGE if only cluster ports were named, and they lead to no standalone port. */
function requireStandalonePort({nodes, watch}: Proxy): void {
  const endpoints = [...nodes.endpoints.values()]
  if (endpoints.some(({health}) => health !== 'clusterPort')) return
  const what = `${endpoints[0]!.name} is a cluster port, and the proxy needs standalone ports`
  if (watch.hasTopology)
    throw new KvError('E_USAGE', `${what}: no node has one.`, 'Start the nodes with --standalone-port 6379.')
  const why = watch.blindBecause ?? 'the node has no majority'
  throw new KvError('E_USAGE', `${what}. It cannot list them: ${why}.`, 'Give --node the standalone port of a node.')
}
