/** How to reach one peer. It is plain data, so that the watchdog thread can dial a peer exactly as the node does. */
import {Socket} from 'node:net'
import {connectSecurely} from '../../client/connection/tls.ts'
import type {Address} from '../../base/address.ts'
import type {Credentials} from '../tls/certificates.ts'

export interface PeerRoute {
  readonly id: string
  /** The host name that the peer's certificate must contain. */
  readonly name: string
  /** The address to connect to: the peer's own, or a tester's proxy. */
  readonly via: Address
  /** True if the peer does not use TLS. */
  readonly isPlain: boolean
}

/** `credentials` is null if this node does not use TLS. */
export function connectBy({name, via, isPlain}: PeerRoute, credentials: Credentials | null): Socket {
  try {
    return credentials === null || isPlain ? new Socket().connect(via) : connectSecurely(via, name, credentials)
  } catch (error) {
    // An invalid port is treated like a peer that does not answer.
    return new Socket().destroy(error as Error)
  }
}
