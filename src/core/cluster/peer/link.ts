/**
 * A reliable, ordered stream to one incarnation of one peer, over packets that may be lost, doubled or swapped, and
 * connections that come and go. Go-back-N, as in any textbook (Tanenbaum, Computer Networks, 3.4.2), with two
 * additions:
 *
 *   - Acknowledging a packet means that the peer has *executed* it, so this is also the acknowledgement of replication.
 *     For a data-log node, executed means durable (`mark`, `release`).
 *   - An acknowledgement takes effect only after the peer's earlier messages (`ackAfter`). So the refusal of a record
 *     always arrives before the cumulative acknowledgement that would cover that record.
 *
 *   kind u8, more u8, zero u16, session u32, ackSession u32, fromTag u32, toTag u32, seq f64, ack f64, ackAfter f64,
 *   messages
 *
 * Messages are appended during a turn and sent as one packet at its end (`flush`). Loose messages (Raft, leases) have
 * their own packets, which are neither ordered nor retried. If the peer falls too far behind, the stream breaks and
 * unsent messages are discarded, except refusals. Nothing is sent until the owner calls `restart`, once nothing depends
 * on the peer any more. A new session then begins with seq 1.
 *
 * Messages to an asynchronous data log are batched for up to `lazyMs`, and count as its lag. Large messages wait in
 * side-queues.ts.
 */
import {assert} from '../../../base/assert.ts'
import {LINK_BUFFER_BYTES_MAX, PEER_PACKET_BYTES_MAX} from '../../../constants.ts'
import {joinRows} from '../../../record/frames/frame-rows.ts'
import {SideQueues, NO_TICKET, type BucketMessage} from './side-queues.ts'
import {MESSAGE_REFUSED, carriesPublished} from './message.ts'
import {LINK_HEAD_BYTES, MESSAGE_HEAD_BYTES, PacketWriter, type Packet} from './packet-writer.ts'
import {Refusals} from './refusals.ts'
import type {LinkHost} from './link-host.ts'

/** A link with `lazyMs` stops batching and sends once this many bytes are pending. */
export const LINK_LAZY_BYTES = 64 * 1024
/** Unacknowledged packets are resent after this time. */
export const LINK_RESEND_MS = 250
/** Packets are not resent before they could have arrived at this speed, because each resend copies all of them. */
const LINK_RESEND_BYTES_PER_MS = 16 * 1024
/**
 * The assumed speed of a peer's disk. A peer may have to sync a large message before it acknowledges anything more, and
 * does not count as late during that time.
 */
const LINK_DISK_BYTES_PER_MS = 50 * 1024
/** The side queues of a peer that acknowledges nothing are kept this long. */
const LINK_SIDE_QUEUES_MS = 60_000
const KIND_STREAM = 1
const KIND_ACK = 2
const KIND_LOOSE = 3

interface Sent {
  readonly seq: number
  readonly packet: Packet
  readonly ticket: number
  /** The number of records in the packet. If a turn needs several packets, the last one counts them all. */
  readonly records: number
}

/** A 32-bit tag of an incarnation. Packets carry it, so that those from or for another incarnation are dropped. */
export function incarnationTag(incarnation: string): number {
  return Number.parseInt(incarnation.slice(0, 8), 16) >>> 0
}

/** True if the packet comes from a peer's relay of published messages. */
export function isRelayPacket(packet: Buffer): boolean {
  return packet[0] === KIND_LOOSE && carriesPublished(packet[LINK_HEAD_BYTES])
}

export class Link {
  readonly peerId: string
  readonly incarnation: string
  readonly sideQueues = new SideQueues()
  readonly #host: LinkHost
  readonly #ownTag: number
  readonly #peerTag: number
  #session = 1
  #peerSession = 0
  #outSeq = 0
  #ackedSeq = 0
  #inSeq = 0
  /** The last received packet that may be acknowledged. It is below `#inSeq` while some data is not durable yet. */
  #settledSeq = 0
  #releasedMark = 0
  readonly #unsettled: {readonly seq: number; readonly mark: number; readonly writeMark: number}[] = []
  #sent: Sent[] = []
  readonly #writer: PacketWriter
  readonly #refusals = new Refusals()
  #pendingTicket = NO_TICKET
  #pendingRecords = 0
  #parts: Buffer[] = []
  #owesAck = false
  /** When the resend timer of the oldest unacknowledged packet started. Sending new packets does not restart it. */
  #triedAt = 0
  #progressAt = 0
  #patientUntil = Number.NEGATIVE_INFINITY
  unackedBytes = 0
  unackedRecords = 0
  /** The time without an acknowledgement after which all unacknowledged packets are resent. */
  resendMs = LINK_RESEND_MS
  /** How long appended messages may wait to be batched. With 0 they are sent at the end of the turn. */
  lazyMs = 0
  #waitingSince: number | null = null
  /** When the peer's last packet came, in monotonic ms. */
  heardAt = Number.NEGATIVE_INFINITY
  isConnected = false
  isBroken = false
  isClosed = false
  /**
   * True once the peer has sent something that this version cannot read. Its stream is then neither executed nor
   * acknowledged.
   */
  isDeaf = false

  constructor(peerId: string, incarnation: string, ownIncarnation: string, host: LinkHost) {
    this.peerId = peerId
    this.incarnation = incarnation
    this.#ownTag = incarnationTag(ownIncarnation)
    this.#peerTag = incarnationTag(incarnation)
    this.#host = host
    this.#writer = new PacketWriter(!host.keepsPackets)
  }

  /**
   * Copies a message into the turn's packet. If it carries records, `ticket` is their ticket (gate.ts) and `records` is
   * their number.
   */
  append(type: number, body: Buffer, ticket = NO_TICKET, records = 0): void {
    if (this.isBroken || this.isClosed) return
    this.#writer.append(type, body)
    this.#pendingTicket = Math.min(this.#pendingTicket, ticket)
    this.#pendingRecords += records
  }

  /** Appends a REFUSED message, which is sent again if the stream breaks. `body` is kept, so it must not change. */
  refuse(body: Buffer): void {
    this.#refusals.add(body)
    this.append(MESSAGE_REFUSED, body)
  }

  /** Like `append`, but the message stays behind any that are queued in the bucket's side queue. The body is copied. */
  appendFor(bucket: number, type: number, body: Buffer, ticket?: number): void {
    if (!this.sideQueues.sending.has(bucket)) return this.append(type, body, ticket)
    this.sideQueues.add({bucket, type, rows: [Buffer.from(body)], ...(ticket !== undefined && {ticket})})
  }

  /** Like `appendFor`, for a message that may be large. Its buffers are kept, so they must not change. */
  give(message: BucketMessage): void {
    if (this.isBroken || this.isClosed) return
    const {bucket, type, rows, ticket, records, largeEpoch = null} = message
    if (this.sideQueues.sending.has(bucket) || largeEpoch !== null) this.sideQueues.add(message)
    else this.append(type, joinRows(rows), ticket, records)
  }

  #feed(now: number): void {
    if (this.sideQueues.isOverfull || this.lateness(now) > LINK_SIDE_QUEUES_MS) return this.#break()
    if (this.#writer.pendingBytes > 0) this.#seal(now)
    const completedBytes = this.sideQueues.feed((type, pieces) => {
      this.#writer.appendPieces(type, pieces)
      this.#seal(now)
      return this.#outSeq
    })
    if (completedBytes > 0)
      this.#patientUntil = Math.max(this.#patientUntil, now + completedBytes / LINK_DISK_BYTES_PER_MS)
  }

  /** Sends the appended messages at the end of a turn, unless `lazyMs` lets them wait. `now` is in monotonic ms. */
  endTurn(now: number): void {
    if (this.sideQueues.sending.size > 0) this.#feed(now)
    if (this.#writer.pendingBytes > 0 && this.#mayWait(now)) return
    this.flush(now)
  }

  /** Sends the appended messages, or a bare acknowledgement if only that is owed. `now` is in monotonic ms. */
  flush(now: number): void {
    if (this.#writer.pendingBytes > 0) this.#seal(now)
    else if (this.#owesAck && this.isConnected) {
      this.#owesAck = false
      const packet = Buffer.allocUnsafe(LINK_HEAD_BYTES)
      this.#stamp(packet, KIND_ACK, 0, 0)
      this.#host.sendPacket(packet)
    }
  }

  /** True if a link with `lazyMs` should collect more messages before it sends. */
  #mayWait(now: number): boolean {
    if (this.lazyMs === 0 || this.#writer.pendingBytes >= LINK_LAZY_BYTES) return false
    this.#waitingSince ??= now
    return now - this.#waitingSince < this.lazyMs
  }

  /**
   * Sends a message that may be lost. A message too large for a packet is always dropped, so callers must limit the
   * size.
   */
  sendLoose(type: number, body: Buffer): void {
    if (!this.isConnected || this.isClosed || LINK_HEAD_BYTES + body.length >= PEER_PACKET_BYTES_MAX) return
    const packet = Buffer.alloc(LINK_HEAD_BYTES + 1 + body.length)
    this.#stamp(packet, KIND_LOOSE, 0, 0)
    packet[LINK_HEAD_BYTES] = type
    body.copy(packet, LINK_HEAD_BYTES + 1)
    this.#host.sendPacket(packet)
  }

  /**
   * The highest ticket up to which the peer has executed every record. Infinity if none is in flight, and -1 if the
   * link is broken.
   */
  get cleanTicket(): number {
    if (this.isBroken) return -1
    // This is on the request path, so it avoids closures. Tickets ascend, so the first packet with records decides.
    for (const {ticket} of this.#sent) if (ticket !== NO_TICKET) return Math.min(ticket, this.#pendingTicket) - 1
    return this.#pendingTicket - 1
  }

  /** The number of records that were appended but are not in a sealed packet yet. */
  get pendingRecords(): number {
    return this.#pendingRecords
  }

  /** The number of bytes that were appended but are not in a sealed packet yet. */
  get pendingBytes(): number {
    return this.#writer.pendingBytes
  }

  /** The seq of the last sealed packet. Pass it to `isAcked` to learn whether the peer has executed that packet. */
  get position(): number {
    return this.#outSeq
  }

  isAcked(position: number): boolean {
    return !this.isBroken && this.#ackedSeq >= position
  }

  /** How long the peer has owed an acknowledgement, in ms, or 0 if it owes none. */
  lateness(now: number): number {
    return this.#sent.length === 0 ? 0 : Math.max(0, now - Math.max(this.#progressAt, this.#patientUntil))
  }

  connected(now: number): void {
    this.isConnected = true
    this.#resend(now)
  }

  disconnected(): void {
    this.isConnected = false
  }

  tick(now: number): void {
    const waitMs = Math.max(this.resendMs, this.unackedBytes / LINK_RESEND_BYTES_PER_MS)
    if (this.isConnected && this.#sent.length > 0 && now - this.#triedAt >= waitMs) this.#resend(now)
  }

  /** Begins a new session after a break. The caller must no longer rely on anything that was sent before. */
  restart(): void {
    assert(this.isBroken, 'only a broken stream is begun again')
    this.isBroken = false
    this.#session++
    this.#outSeq = 0
    this.#ackedSeq = 0
    for (const body of this.#refusals.takeAll()) this.refuse(body)
  }

  /** Closes the link permanently, because the peer has left or a new incarnation has replaced it. */
  close(): void {
    this.isClosed = true
    this.isConnected = false
    this.#sent = []
    this.#writer.forget()
    this.sideQueues.clear()
  }

  /**
   * Handles a packet from the peer. Drops it if it is damaged, from an old session, or from or for another incarnation.
   */
  receive(packet: Buffer, now: number): void {
    if (this.isClosed || packet.length < LINK_HEAD_BYTES) return
    if (packet.readUInt32LE(12) !== this.#peerTag || packet.readUInt32LE(16) !== this.#ownTag) return
    this.heardAt = now
    const kind = packet[0]
    if (kind === KIND_LOOSE) {
      if (packet.length > LINK_HEAD_BYTES) {
        this.#host.loose(packet[LINK_HEAD_BYTES]!, packet.subarray(LINK_HEAD_BYTES + 1))
      }
      return
    }
    if (!this.#host.canExecute()) return
    const session = packet.readUInt32LE(4)
    if (session < this.#peerSession) return
    if (session > this.#peerSession) {
      this.#peerSession = session
      this.#inSeq = 0
      this.#settledSeq = 0
      this.#unsettled.length = 0
      this.#parts = []
    }
    if (kind === KIND_STREAM) this.#takeStream(packet)
    this.#takeAck(packet, now)
  }

  #takeStream(packet: Buffer): void {
    if (this.isDeaf) return
    const seq = packet.readDoubleLE(20)
    if (seq !== this.#inSeq + 1) {
      this.#owesAck = true
      return
    }
    this.#inSeq = seq
    this.#parts.push(packet.subarray(LINK_HEAD_BYTES))
    if (packet[1] === 1) return this.#settle(seq, 0, 0)
    const body = this.#parts.length === 1 ? this.#parts[0]! : Buffer.concat(this.#parts)
    this.#parts = []
    for (let at = 0; at + MESSAGE_HEAD_BYTES <= body.length;) {
      const end = at + MESSAGE_HEAD_BYTES + body.readUInt32LE(at + 1)
      this.#host.message(body[at]!, body.subarray(at + MESSAGE_HEAD_BYTES, end))
      if (this.isDeaf) return
      at = end
    }
    this.#settle(seq, this.#host.mark(), this.#host.writeMark?.() ?? 0)
  }

  #settle(seq: number, mark: number, writeMark: number): void {
    this.#unsettled.push({seq, mark, writeMark})
    this.release(this.#releasedMark)
  }

  /**
   * Allows the acknowledgement of received packets whose log entries, up to number `mark`, are now durable, and of
   * those that waited only for a write which has happened. Returns true if there were any.
   */
  release(mark: number): boolean {
    this.#releasedMark = mark
    let count = 0
    for (const packet of this.#unsettled) {
      if (packet.mark > mark || (packet.writeMark > 0 && packet.writeMark > this.#host.written!())) break
      this.#settledSeq = packet.seq
      count++
    }
    if (count === 0) return false
    this.#unsettled.splice(0, count)
    return (this.#owesAck = true)
  }

  #takeAck(packet: Buffer, now: number): void {
    if (packet.readUInt32LE(8) !== this.#session || this.isBroken) return
    const ack = packet.readDoubleLE(28)
    if (ack <= this.#ackedSeq || ack > this.#outSeq || packet.readDoubleLE(36) > this.#inSeq) return
    this.#ackedSeq = ack
    this.sideQueues.acked(ack)
    this.#refusals.acked(ack)
    this.#progressAt = now
    this.#triedAt = now
    let count = 0
    for (; count < this.#sent.length && this.#sent[count]!.seq <= ack; count++) {
      const {packet, records} = this.#sent[count]!
      this.unackedBytes -= packet.bytes.length
      this.unackedRecords -= records
      this.#writer.give(packet)
    }
    this.#sent.splice(0, count)
  }

  /** Turns the pending messages into packets, sends them, and keeps them for resending. */
  #seal(now: number): void {
    this.#host.beforeSend?.()
    const ticket = this.#pendingTicket
    const records = this.#pendingRecords
    const parts = this.#writer.take()
    this.#waitingSince = null
    this.#pendingTicket = NO_TICKET
    this.#pendingRecords = 0
    this.unackedRecords += records
    if (this.#sent.length === 0) {
      this.#progressAt = now
      this.#triedAt = now
    }
    const first = this.#outSeq + 1
    // Advance `#outSeq` past all parts before stamping any. The acknowledgement in each part then takes effect only
    // after the peer has executed the last part, which may hold a refusal.
    this.#outSeq += parts.length
    this.#refusals.sealed(this.#outSeq)
    for (const [i, packet] of parts.entries()) {
      const isLast = i === parts.length - 1
      this.#stamp(packet.bytes, KIND_STREAM, isLast ? 0 : 1, first + i)
      this.#sent.push({seq: first + i, packet, ticket, records: isLast ? records : 0})
      this.unackedBytes += packet.bytes.length
      if (this.isConnected) this.#host.sendPacket(packet.bytes)
    }
    this.#owesAck = false
    if (this.unackedBytes > LINK_BUFFER_BYTES_MAX) this.#break()
  }

  #stamp(packet: Buffer, kind: number, more: number, seq: number): void {
    packet[0] = kind
    packet[1] = more
    packet.writeUInt16LE(0, 2)
    packet.writeUInt32LE(this.#session, 4)
    packet.writeUInt32LE(this.#peerSession, 8)
    packet.writeUInt32LE(this.#ownTag, 12)
    packet.writeUInt32LE(this.#peerTag, 16)
    packet.writeDoubleLE(seq, 20)
    // `ackAfter` covers only sealed messages. While a refusal may be waiting outside of them, the packet acknowledges
    // nothing.
    const mayOweRefusal = this.isBroken ? !this.#refusals.isEmpty : this.#writer.pendingBytes > 0
    packet.writeDoubleLE(mayOweRefusal ? 0 : this.#settledSeq, 28)
    packet.writeDoubleLE(this.#outSeq, 36)
  }

  #resend(now: number): void {
    this.#triedAt = now
    for (const {seq, packet} of this.#sent) {
      // Resend a copy, because the connection may still be writing the original buffer.
      const copy = Buffer.from(packet.bytes)
      this.#stamp(copy, KIND_STREAM, copy[1]!, seq)
      if (!this.#host.sendPacket(copy)) return
    }
  }

  #break(): void {
    this.isBroken = true
    this.#sent = []
    this.#writer.forget()
    this.sideQueues.clear()
    this.unackedBytes = 0
    this.unackedRecords = 0
    this.#host.broken()
  }
}
