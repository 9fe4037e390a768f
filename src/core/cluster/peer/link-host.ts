/** The interface through which a link (link.ts) uses its node. */

export interface LinkHost {
  /** Hands a packet to the connection with the peer. Returns false if there is no connection or its buffer is full. */
  sendPacket(packet: Buffer): boolean
  /**
   * True if the connection may still read a packet after the peer has acknowledged it, so its buffer must not be
   * reused.
   */
  readonly keepsPackets: boolean
  /** Called before the stream's messages leave, so that loose ones can be sent ahead of them. */
  beforeSend?(): void
  /** While this returns false, stream packets are dropped. The peer resends them later. */
  canExecute(): boolean
  /** Delivers a message of the stream, in order and exactly once. The callee may keep `body`. */
  message(type: number, body: Buffer): void
  loose(type: number, body: Buffer): void
  /** Called when the stream breaks because too much was unacknowledged. All of that is discarded, except refusals. */
  broken(): void
  /**
   * Returns the log entry that must be durable (`Link.release`) before the last message may be acknowledged, or 0 for
   * none.
   */
  mark(): number
  /** Like `mark`, for an entry that need only be in the journal's file. Absent without a journal. */
  writeMark?(): number
  /** The last entry that is in the journal's file. */
  written?(): number
}
