/** Gives the core's forwarding (core/routing/) this node's sockets. */
import {randomBytes} from 'node:crypto'
import {Passing} from '../passing/passing.ts'
import {NODE_LOOP} from '../runtime/event-loop.ts'
import {Connection, type ConnectionPool} from './connection.ts'
import type {ForwardingHost} from '../../core/routing/host.ts'
import type {NodeLog} from '../log.ts'
import type {PeerNet} from '../peer/peer-net.ts'

export type TunnelDialer = Pick<PeerNet, 'dialTunnel'>

export function forwardingHostOf(pool: ConnectionPool, peers: TunnelDialer, log: NodeLog): ForwardingHost {
  return {
    name: randomBytes(8).toString('hex'),
    loop: NODE_LOOP,
    source: new Passing(pool.engine, log),
    log,
    clients: () => pool.connections.values(),
    find: (session) => pool.find(session),
    newSession: (address, database) => pool.newSession(address, '', database),
    connect(session, stream) {
      const connection = new Connection(pool, session, stream)
      pool.forwarded.set(session.id, connection)
      return connection
    },
    dial: ({id, peerHost, peerPort}) => peers.dialTunnel({id, host: peerHost, port: peerPort}),
  }
}
