/**
 * Tells TLS from plain text, and defines a node's errors for a client that uses the wrong one. Clients recognize these
 * texts.
 */

/** The first byte of a handshake; no request, frame of a peer or line of HTTP begins with it. */
export const TLS_HANDSHAKE_BYTE = 0x16

export const ONLY_TLS = 'this port speaks only TLS'
export const NO_TLS = 'this port does not speak TLS'
export const CERTIFICATE_WANTED = 'this port wants a client certificate'
