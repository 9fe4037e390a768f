/** Limits that several files of this folder share. The unit comes last in each name. */
import {assert} from '../../base/assert.ts'
import {PEER_PACKET_BYTES_MAX, PEER_BACKOFF_MS_MIN} from '../../constants.ts'

/** The most bytes that may be queued for one peer. A send that would exceed it returns false and queues nothing. */
export const PEER_QUEUE_BYTES_MAX = 256 * 1024 * 1024
/**
 * The size limit for a control frame (hello, proof, refusal). It bounds the memory that an unauthenticated connection
 * can make a node use.
 */
export const PEER_CONTROL_BYTES_MAX = 512
/** The size limit for the cluster id and for the incarnation in a hello. */
export const PEER_NAME_BYTES_MAX = 64
/** The size limit for the reason in a refusal frame. */
export const PEER_REASON_BYTES_MAX = 256
/** Packets up to this size are copied into a shared block for one write. Larger ones are sent without copying. */
export const PEER_COPY_BYTES_MAX = 16 * 1024
/** The size of the block that small packets are copied into. */
export const PEER_BLOCK_BYTES = 64 * 1024
/** The longest pause before a peer is dialled again. */
export const PEER_BACKOFF_MS_MAX = 1_000

assert(PEER_PACKET_BYTES_MAX < PEER_QUEUE_BYTES_MAX, 'the largest packet must fit the queue of a peer')
assert(2 * PEER_NAME_BYTES_MAX + 128 < PEER_CONTROL_BYTES_MAX, 'a hello must fit a control frame')
assert(PEER_REASON_BYTES_MAX < PEER_CONTROL_BYTES_MAX, 'a refusal must fit a control frame')
assert(PEER_COPY_BYTES_MAX < PEER_BLOCK_BYTES, 'a packet that is copied must fit a block')
assert(PEER_BACKOFF_MS_MIN < PEER_BACKOFF_MS_MAX, 'the pause between two calls grows')
