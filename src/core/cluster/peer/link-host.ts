/** What a link (link.ts) needs from its node. */

export interface LinkHost {
  /** Hands a packet to the connection with the peer; false if there is none or it is full. */
  sendPacket(packet: Buffer): boolean
  /** The connection may look at a packet even after the peer has acknowledged it. */
  readonly keepsPackets: boolean
  /** False: packets of the stream are dropped for now, and come again. */
  canExecute(): boolean
  /** A message of the stream, in order, each once. The bytes may be kept. */
  message(type: number, body: Buffer): void
  loose(type: number, body: Buffer): void
  /** Too much was unacknowledged: all of it is forgotten, except refusals. */
  broken(): void
  /** What must be durable before the last message may be acknowledged, for `release`; 0: nothing. */
  mark(): number
  /** True if the peer understands PART. Absent: it does not. */
  takesParts?(): boolean
}
