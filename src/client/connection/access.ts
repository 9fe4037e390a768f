/** What a client needs to connect to a node, besides its address. */

/** Each is text in PEM, or the bytes of such a file. */
export interface TlsOptions {
  /** Who has signed the nodes' certificates; default: the authorities that Node.js trusts. */
  readonly ca?: string | Uint8Array | undefined
  /** The client's own certificate and its key, for nodes that want one. */
  readonly cert?: string | Uint8Array | undefined
  readonly key?: string | Uint8Array | undefined
  /** The name that a node's certificate must have; default: the host of its address. */
  readonly servername?: string | undefined
}

export interface Access {
  /** Default: `default`. */
  readonly user?: string | undefined
  readonly password?: string | undefined
  /** Undefined: nothing is encrypted. */
  readonly tls?: TlsOptions | undefined
}
