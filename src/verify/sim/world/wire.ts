/**
 * Classifies a packet on the simulated network by its head, as link.ts writes it, for code that counts or waits for
 * packets.
 */
import {COMPLETE, RequestDecoder} from '../../../resp/request-decoder.ts'
import {LINK_HEAD_BYTES} from '../../../core/cluster/peer/packet-writer.ts'
import {Request} from '../../../resp/request.ts'

/** The packet kind, in link.ts, for a single message that may be lost. */
const KIND_LOOSE = 3

/**
 * The type of a loose message (Raft, leases, proposals, joins), as in peer/message.ts; -1 for a packet of the stream.
 */
export function looseType(packet: Buffer): number {
  return packet[0] === KIND_LOOSE && packet.length > LINK_HEAD_BYTES ? packet[LINK_HEAD_BYTES]! : -1
}

/** Decodes one complete request of a client. */
export function decode(bytes: Buffer): Request {
  const decoder = new RequestDecoder()
  if (decoder.next(bytes, 0, bytes.length) !== COMPLETE) throw new Error('the workload writes whole requests')
  return decoder.swap(new Request())
}
