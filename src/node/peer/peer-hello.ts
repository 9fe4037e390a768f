/**
 * Identifies a peer and authenticates it with the cluster secret. Both sides send a hello at once, and each answers an
 * acceptable hello with a proof:
 *
 *   hello   "kv-peer" | u8 version | nonce 32 | node id 20 | cluster id, incarnation: u8 length, UTF-8
 *   proof   HMAC-SHA256(secret, role | my hello | your hello), or nothing if no secret is set
 *
 * The secret is never sent. Both nonces are in both proofs, so a proof cannot be replayed. The role (which side
 * dialled) makes the two proofs differ, so a proof cannot be reflected to its author. The proof only authenticates.
 * Encryption needs TLS.
 */
import {createHmac, randomBytes, timingSafeEqual} from 'node:crypto'
import {assert} from '../../base/assert.ts'
import {levelOf, tooOld} from '../../base/feature-level.ts'
import {GIVEN_UP, judgeNames, NO_PAST, type Past} from '../../core/cluster/map/lineage.ts'
import {PEER_NAME_BYTES_MAX} from './limits.ts'

export const PEER_PROTOCOL_VERSION = 1

const MAGIC = Buffer.from('kv-peer')
const VERSION_OFF = MAGIC.length
const NONCE_OFF = VERSION_OFF + 1
const NONCE_BYTES = 32
const ID_OFF = NONCE_OFF + NONCE_BYTES
const ID_BYTES = 20
const NAMES_OFF = ID_OFF + ID_BYTES

/** The identity that a node sends at the start of a connection. */
export interface Hello {
  /** 40 hex digits. */
  readonly nodeId: string
  /** Identifies the node's process. It changes at every start. */
  readonly incarnation: string
  /** The cluster's id, or '' if the node is not in a cluster yet. */
  readonly clusterId: string
}

/** Accepts only 40 lower-case hex digits, because two spellings of one id would count as two nodes. */
export function isNodeId(text: string): boolean {
  return /^[0-9a-f]{40}$/.test(text)
}

/** Encodes a hello with a new random nonce. */
export function encodeHello(hello: Hello): Buffer {
  assert(isNodeId(hello.nodeId), 'a node id is 40 hex digits')
  const head = Buffer.concat([MAGIC, Buffer.from([PEER_PROTOCOL_VERSION]), randomBytes(NONCE_BYTES)])
  const names = [hello.clusterId, hello.incarnation].flatMap((name) => {
    const bytes = Buffer.from(name)
    assert(bytes.length <= PEER_NAME_BYTES_MAX, 'names in a hello are short')
    return [Buffer.from([bytes.length]), bytes]
  })
  return Buffer.concat([head, Buffer.from(hello.nodeId, 'hex'), ...names])
}

/** Decodes a hello, or returns a string that describes why it is invalid. Never throws on hostile bytes. */
export function decodeHello(bytes: Buffer): Hello | string {
  if (bytes.length < NONCE_OFF || !bytes.subarray(0, VERSION_OFF).equals(MAGIC))
    return 'it does not say hello as a node does'
  const version = bytes[VERSION_OFF]!
  if (version !== PEER_PROTOCOL_VERSION) {
    return `one speaks version ${version} of the peer protocol, the other version ${PEER_PROTOCOL_VERSION}`
  }
  const cluster = readName(bytes, NAMES_OFF)
  const incarnation = cluster && readName(bytes, cluster.end)
  if (!cluster || !incarnation || incarnation.end !== bytes.length) return 'its hello is malformed'
  const nodeId = bytes.toString('hex', ID_OFF, NAMES_OFF)
  return {nodeId, clusterId: cluster.name, incarnation: incarnation.name}
}

function readName(bytes: Buffer, off: number): {readonly name: string; readonly end: number} | null {
  const length = bytes[off]
  if (length === undefined || length > PEER_NAME_BYTES_MAX) return null
  const end = off + 1 + length
  if (end > bytes.length) return null
  const name = bytes.toString('utf8', off + 1, end)
  // Reject invalid UTF-8, and control characters, which could corrupt a log.
  return /[\p{Cc}\ufffd]/u.test(name) ? null : {name, end}
}

/**
 * Returns the reason why these two nodes must not connect, or null. The text makes sense on both sides. `level` and
 * `past` are those of this node's cluster.
 */
export function judgeHello(own: Hello, other: Hello, level: number, past: Past = NO_PAST): string | null {
  if (own.nodeId === other.nodeId) {
    return own.incarnation === other.incarnation
      ? 'the address leads a node to itself'
      : `two processes have the node id ${own.nodeId}: was a data dir copied?`
  }
  if (past.givenUp.includes(other.nodeId)) return GIVEN_UP
  const foreign = judgeNames(own.clusterId, other.clusterId, past)
  if (foreign !== null) return foreign
  const its = levelOf(other.incarnation)
  if (its < level) return tooOld(its, level)
  return null
}

/** Which end of a connection a proof comes from. */
export type Role = 'dialler' | 'acceptor'

/** Computes the proof that the side with this `role` sends. `mine` is that side's hello. */
export function makeProof(secret: string | null, role: Role, mine: Buffer, yours: Buffer): Buffer {
  if (secret === null) return Buffer.alloc(0)
  return createHmac('sha256', secret).update(`${role}\n`).update(mine).update(yours).digest()
}

/** Returns the reason why the proof is rejected, or null if it is valid. */
export function judgeProof(proof: Buffer, wanted: Buffer): string | null {
  if (wanted.length === 0) return proof.length === 0 ? null : 'only one of them has a cluster secret'
  if (proof.length === 0) return 'only one of them has a cluster secret'
  if (proof.length !== wanted.length || !timingSafeEqual(proof, wanted)) return 'their cluster secrets differ'
  return null
}
