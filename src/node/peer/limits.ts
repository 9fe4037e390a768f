/** Limits that several files of this folder share. The unit comes last in each name. */
import {assert} from '../../base/assert.ts'
import {PEER_PACKET_BYTES_MAX, PEER_BACKOFF_MS_MIN} from '../../constants.ts'

/** Bytes that wait for one peer, sent or not yet; who would exceed it is told so and sends nothing. */
export const PEER_QUEUE_BYTES_MAX = 256 * 1024 * 1024
/**
 * A frame of the peer protocol that is not a packet: hello, proof, refusal. It bounds what a stranger can make a node
 * keep.
 */
export const PEER_CONTROL_BYTES_MAX = 512
/** Cluster id and incarnation in a hello, each. */
export const PEER_NAME_BYTES_MAX = 64
/** Why a peer was turned away, as it is told. */
export const PEER_REASON_BYTES_MAX = 256
/** Packets up to this are copied into one block for one write; larger ones are sent from where they lie. */
export const PEER_COPY_BYTES_MAX = 16 * 1024
/** Such a block. */
export const PEER_BLOCK_BYTES = 64 * 1024
/** The longest pause before a peer is dialled again. */
export const PEER_BACKOFF_MS_MAX = 1_000

assert(PEER_PACKET_BYTES_MAX < PEER_QUEUE_BYTES_MAX, 'the largest packet must fit the queue of a peer')
assert(2 * PEER_NAME_BYTES_MAX + 128 < PEER_CONTROL_BYTES_MAX, 'a hello must fit a control frame')
assert(PEER_REASON_BYTES_MAX < PEER_CONTROL_BYTES_MAX, 'a refusal must fit a control frame')
assert(PEER_COPY_BYTES_MAX < PEER_BLOCK_BYTES, 'a packet that is copied must fit a block')
assert(PEER_BACKOFF_MS_MIN < PEER_BACKOFF_MS_MAX, 'the pause between two calls grows')
