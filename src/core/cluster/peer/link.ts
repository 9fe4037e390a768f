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
 * lanes.ts.
 */
import {assert} from '../../../base/assert.ts'
import {LINK_BUFFER_BYTES_MAX, PEER_PACKET_BYTES_MAX} from '../../../constants.ts'
import {joinRows} from '../../../record/frame-rows.ts'
import {Lanes, NO_TICKET, type BucketMessage} from './lanes.ts'
import {MESSAGE_REFUSED} from './message.ts'
import {LINK_HEAD_BYTES, MESSAGE_HEAD_BYTES, PacketWriter, type Packet} from './packet-writer.ts'
import {Refusals} from './refusals.ts'
import type {LinkHost} from './link-host.ts'

/** What waits for more on a lazy link leaves when it is as much as this. */
export const LINK_LAZY_BYTES = 64 * 1024
/** What is not acknowledged is sent again after this. */
export const LINK_RESEND_MS = 250
/** A packet is not sent again before it could have arrived at this speed, because each resend copies all of it. */
const LINK_RESEND_BYTES_PER_MS = 16 * 1024
/**
 * A peer may have to sync a large message to its disk before it acknowledges anything more. It is not late at this
 * speed.
 */
const LINK_DISK_BYTES_PER_MS = 50 * 1024
/** The lanes of a peer that acknowledges nothing are kept this long. */
const LINK_LANES_MS = 60_000
const KIND_STREAM = 1
const KIND_ACK = 2
const KIND_LOOSE = 3

interface Sent {
  readonly seq: number
  readonly packet: Packet
  readonly ticket: number
  /** Records in it; in the last part of several. */
  readonly records: number
}

/** A short name of an incarnation, to refuse packets of and for another. */
export function incarnationTag(incarnation: string): number {
  return Number.parseInt(incarnation.slice(0, 8), 16) >>> 0
}

export class Link {
  readonly peerId: string
  readonly incarnation: string
  readonly lanes = new Lanes()
  readonly #host: LinkHost
  readonly #ownTag: number
  readonly #peerTag: number
  #session = 1
  #peerSession = 0
  #outSeq = 0
  #ackedSeq = 0
  #inSeq = 0
  /** Up to here it may be acknowledged; less than `#inSeq` while something is not durable yet. */
  #settledSeq = 0
  #releasedMark = 0
  readonly #unsettled: {readonly seq: number; readonly mark: number}[] = []
  #sent: Sent[] = []
  readonly #writer: PacketWriter
  readonly #refusals = new Refusals()
  #pendingTicket = NO_TICKET
  #pendingRecords = 0
  #parts: Buffer[] = []
  #owesAck = false
  /** Since when the first unacknowledged packet has had its chance: new packets behind it do not give it another. */
  #triedAt = 0
  #progressAt = 0
  #patientUntil = Number.NEGATIVE_INFINITY
  unackedBytes = 0
  unackedRecords = 0
  /** Ms without an acknowledgement after which all is sent again. */
  resendMs = LINK_RESEND_MS
  /** What is appended may wait so long for more, ms; 0: it leaves with the turn. */
  lazyMs = 0
  #waitingSince: number | null = null
  /** When the peer's last packet came, in monotonic ms. */
  heardAt = Number.NEGATIVE_INFINITY
  isConnected = false
  isBroken = false
  isClosed = false
  /** What the peer says in the stream is not understood here: it is not listened to, nor acknowledged. */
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
   * Appends a message to the turn's packet; the bytes are copied. `ticket`: of the records in it, see gate.ts;
   * `records`: how many.
   */
  append(type: number, body: Buffer, ticket = NO_TICKET, records = 0): void {
    if (this.isBroken || this.isClosed) return
    this.#writer.append(type, body)
    this.#pendingTicket = Math.min(this.#pendingTicket, ticket)
    this.#pendingRecords += records
  }

  /** Appends a REFUSED message, which outlasts a break of the stream. The bytes are kept. */
  refuse(body: Buffer): void {
    this.#refusals.add(body)
    this.append(MESSAGE_REFUSED, body)
  }

  /** As `append`, but behind what waits in the bucket's lane. The bytes are copied. */
  appendFor(bucket: number, type: number, body: Buffer, ticket?: number): void {
    if (!this.lanes.sending.has(bucket)) return this.append(type, body, ticket)
    this.lanes.add({bucket, type, rows: [Buffer.from(body)], ...(ticket !== undefined && {ticket})})
  }

  /** As `appendFor`, of a message that may be large. Its bytes are kept. */
  give(message: BucketMessage): void {
    if (this.isBroken || this.isClosed) return
    const {bucket, type, rows, ticket, records, largeEpoch = null} = message
    if (this.lanes.sending.has(bucket) || (largeEpoch !== null && this.takesParts)) this.lanes.add(message)
    else this.append(type, joinRows(rows), ticket, records)
  }

  get takesParts(): boolean {
    return this.#host.takesParts?.() ?? false
  }

  #feed(now: number): void {
    if (this.lanes.isOverfull || this.lateness(now) > LINK_LANES_MS) return this.#break()
    if (this.#writer.pendingBytes > 0) this.#seal(now)
    const completedBytes = this.lanes.feed((type, pieces) => {
      this.#writer.appendPieces(type, pieces)
      this.#seal(now)
      return this.#outSeq
    })
    if (completedBytes > 0)
      this.#patientUntil = Math.max(this.#patientUntil, now + completedBytes / LINK_DISK_BYTES_PER_MS)
  }

  /** The turn is over: what was appended leaves, unless it may wait for more. `now`: monotonic ms. */
  endTurn(now: number): void {
    if (this.lanes.sending.size > 0) this.#feed(now)
    if (this.#writer.pendingBytes > 0 && this.#mayWait(now)) return
    this.flush(now)
  }

  /** Sends what was appended, or at least the acknowledgement that is owed. `now`: monotonic ms. */
  flush(now: number): void {
    if (this.#writer.pendingBytes > 0) this.#seal(now)
    else if (this.#owesAck && this.isConnected) {
      this.#owesAck = false
      const packet = Buffer.allocUnsafe(LINK_HEAD_BYTES)
      this.#stamp(packet, KIND_ACK, 0, 0)
      this.#host.sendPacket(packet)
    }
  }

  /** True if a lazy link is to gather more first. */
  #mayWait(now: number): boolean {
    if (this.lazyMs === 0 || this.#writer.pendingBytes >= LINK_LAZY_BYTES) return false
    this.#waitingSince ??= now
    return now - this.#waitingSince < this.lazyMs
  }

  /** Sends a message that may be lost. One that fits no packet always is, so senders bound theirs. */
  sendLoose(type: number, body: Buffer): void {
    if (!this.isConnected || this.isClosed || LINK_HEAD_BYTES + body.length >= PEER_PACKET_BYTES_MAX) return
    const packet = Buffer.alloc(LINK_HEAD_BYTES + 1 + body.length)
    this.#stamp(packet, KIND_LOOSE, 0, 0)
    packet[LINK_HEAD_BYTES] = type
    body.copy(packet, LINK_HEAD_BYTES + 1)
    this.#host.sendPacket(packet)
  }

  /** The highest ticket up to which the peer has executed every record; Infinity if nothing is on its way. */
  get cleanTicket(): number {
    if (this.isBroken) return -1
    // On the request path: no closure. Tickets ascend, so the first packet with records decides.
    for (const {ticket} of this.#sent) if (ticket !== NO_TICKET) return Math.min(ticket, this.#pendingTicket) - 1
    return this.#pendingTicket - 1
  }

  /** Records that were appended and not sealed. */
  get pendingRecords(): number {
    return this.#pendingRecords
  }

  /** Bytes that were appended and not sealed. */
  get pendingBytes(): number {
    return this.#writer.pendingBytes
  }

  /** Seq of the last packet sealed; `isAcked` tells when it was executed. */
  get position(): number {
    return this.#outSeq
  }

  isAcked(position: number): boolean {
    return !this.isBroken && this.#ackedSeq >= position
  }

  /** How long the peer has owed an acknowledgement, ms; 0 if it owes none. */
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

  /** After a break: a new session begins; nobody may count on anything sent before. */
  restart(): void {
    assert(this.isBroken, 'only a broken stream is begun again')
    this.isBroken = false
    this.#session++
    this.#outSeq = 0
    this.#ackedSeq = 0
    for (const body of this.#refusals.takeAll()) this.refuse(body)
  }

  /** The peer is gone for good, or a new incarnation of it has come. */
  close(): void {
    this.isClosed = true
    this.isConnected = false
    this.#sent = []
    this.#writer.forget()
    this.lanes.clear()
  }

  /** A packet of this peer came. Foreign, old and damaged ones are dropped. */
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
    if (packet[1] === 1) return this.#settle(seq, 0)
    const body = this.#parts.length === 1 ? this.#parts[0]! : Buffer.concat(this.#parts)
    this.#parts = []
    for (let at = 0; at + MESSAGE_HEAD_BYTES <= body.length;) {
      const end = at + MESSAGE_HEAD_BYTES + body.readUInt32LE(at + 1)
      this.#host.message(body[at]!, body.subarray(at + MESSAGE_HEAD_BYTES, end))
      if (this.isDeaf) return
      at = end
    }
    this.#settle(seq, this.#host.mark())
  }

  #settle(seq: number, mark: number): void {
    this.#unsettled.push({seq, mark})
    this.release(this.#releasedMark)
  }

  /** What has this mark, and all before it, is durable. */
  release(mark: number): void {
    this.#releasedMark = mark
    let count = 0
    while (count < this.#unsettled.length && this.#unsettled[count]!.mark <= mark) {
      this.#settledSeq = this.#unsettled[count++]!.seq
      this.#owesAck = true
    }
    this.#unsettled.splice(0, count)
  }

  #takeAck(packet: Buffer, now: number): void {
    if (packet.readUInt32LE(8) !== this.#session || this.isBroken) return
    const ack = packet.readDoubleLE(28)
    if (ack <= this.#ackedSeq || ack > this.#outSeq || packet.readDoubleLE(36) > this.#inSeq) return
    this.#ackedSeq = ack
    this.lanes.acked(ack)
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

  /** Makes packets of the pending messages, sends and keeps them. */
  #seal(now: number): void {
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
    // All of them: what any of these packets acknowledges counts only when the last of them, which may hold a refusal,
    // was executed.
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
      // A copy: the connection may still be writing the first one.
      const copy = Buffer.from(packet.bytes)
      this.#stamp(copy, KIND_STREAM, copy[1]!, seq)
      if (!this.#host.sendPacket(copy)) return
    }
  }

  #break(): void {
    this.isBroken = true
    this.#sent = []
    this.#writer.forget()
    this.lanes.clear()
    this.unackedBytes = 0
    this.unackedRecords = 0
    this.#host.broken()
  }
}
