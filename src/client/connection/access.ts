/** The credentials and TLS options that a client needs to connect to a node. */

/** Certificates and keys are in PEM format, as text or as bytes. */
export interface TlsOptions {
  /** The CA that signed the nodes' certificates. Default: the CAs that Node.js trusts. */
  readonly ca?: string | Uint8Array | undefined
  /** The client's certificate and private key, for nodes that require one. */
  readonly cert?: string | Uint8Array | undefined
  readonly key?: string | Uint8Array | undefined
  /** The name that a node's certificate must have; default: the host of its address. */
  readonly servername?: string | undefined
}

export interface Access {
  /** The ACL user. Default: `default`. */
  readonly user?: string | undefined
  readonly password?: string | undefined
  /** Undefined: nothing is encrypted. */
  readonly tls?: TlsOptions | undefined
  /** The name of each connection, as CLIENT LIST and the slow log show it. Only kv's tools set it. */
  readonly clientName?: string | undefined
}
