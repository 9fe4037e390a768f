/**
 * Multiplexes many byte streams over one connection between two nodes, or from `kv proxy` to a node.
 * Its packets hold frames:
 *
 *   u32 LE stream | u8 type | u24 LE length | payload
 *
 * Only the end that dialled opens streams. At most one window of data is in flight. The rest waits in its stream, and
 * waiting streams take turns, so that a large reply does not delay the others. Hot path: `npm run bench -- standalone`.
 */
import {assert} from '../base/assert.ts'
import {SHARED_READ_BYTES, BUSY_MS_MAX, FAILURE_TIMEOUT_MS} from '../constants.ts'
import {Stream, type Signal} from './stream.ts'
import {TUNNEL_HEARTBEAT_MS} from './limits.ts'
import type {TurnLoop} from './event-loop.ts'

/** The most data bytes in flight that the other end has not yet consumed. Beyond this, streams wait and take turns. */
export const TUNNEL_WINDOW_BYTES = 1024 * 1024
/**
 * A tunnel is closed when its other end is silent for this long. Time in which that end is known to be busy does not
 * count, up to BUSY_MS_MAX.
 */
export const TUNNEL_SILENCE_MS = 3_000
/** The frame types. OPEN starts a stream, and carries the client's address. */
const OPEN = 1
const DATA = 2
const CLOSE = 3
/** Asks the master to hand back the stream's request if it is blocked on a key. */
const RECALL = 4
/** Flow control, and also the heartbeat. The stream field holds the data bytes consumed since the last CREDIT. */
const CREDIT = 5
/** A stream's reader stops or resumes, or its writer has ended. */
const SIGNALS = {pause: 6, resume: 7, end: 8} satisfies Record<Signal, number>

const HEAD_BYTES = 8
const SLICE_BYTES = SHARED_READ_BYTES
const BLOCK_BYTES = 4 * SLICE_BYTES
/**
 * After this many bytes, reading continues in the next turn of the event loop. Each frame counts as FRAME_COST_BYTES
 * extra.
 */
const TURN_BYTES = 512 * 1024
const FRAME_COST_BYTES = 1024
const LOOP_MAX = 64
const NOTHING = Buffer.alloc(0)

export interface Line {
  /** The bytes do not change afterwards. */
  send(packet: Buffer): void
  destroy(): void
}

export class Tunnel {
  readonly loop: TurnLoop
  isOpen = true
  readonly #line: Line
  readonly #accept: ((stream: Stream, address: string) => void) | null
  readonly #streams = new Map<number, Stream>()
  /** The streams that have more to send, in the order of their turns. */
  readonly #backlogged = new Set<Stream>()
  #lastId = 0
  #credit = TUNNEL_WINDOW_BYTES
  #taken = 0
  #silentBeats = 0
  #busyBeats = 0
  /** Received packets that are not fully processed. The first is processed up to offset `#at`. */
  readonly #received: Buffer[] = []
  #at = 0
  #budget = TURN_BYTES
  /** The beginning of a frame that `receiveBytes` has received only in part. */
  #partial = NOTHING
  /** The next outgoing packet is `#block[#start, #end)`. */
  #block = NOTHING
  #start = 0
  #end = 0
  /** The offset of the next packet's last frame if that is a DATA frame, or else -1. */
  #lastData = -1
  #isFlushPlanned = false

  /** `accept` is called with each stream that the other end opens. */
  constructor(loop: TurnLoop, line: Line, accept: ((stream: Stream, address: string) => void) | null = null) {
    this.loop = loop
    this.#line = line
    this.#accept = accept
  }

  /** True if the other end has missed a heartbeat. */
  get isSilent(): boolean {
    return this.#silentBeats > 1
  }

  /** How long the other end has been known to be busy since it last sent anything, up to BUSY_MS_MAX. */
  get busyMs(): number {
    return this.#busyBeats * TUNNEL_HEARTBEAT_MS
  }

  get streamCount(): number {
    return this.#streams.size
  }

  open(address: string): Stream {
    do this.#lastId = (this.#lastId + 1) & 0x3fff_ffff
    while (this.#streams.has(this.#lastId))
    this.#frame(this.#lastId, OPEN, Buffer.from(address))
    return this.#add(this.#lastId)
  }

  #add(id: number): Stream {
    assert(!this.#streams.has(id), 'each stream has its own id')
    const stream = new Stream(this, id)
    this.#streams.set(id, stream)
    return stream
  }

  /** Returns false if there is no room. The stream must then keep the bytes and ask for a turn. */
  write(id: number, bytes: Buffer, from: number, to: number): boolean {
    if (this.#credit <= 0 || to - from > SLICE_BYTES) return false
    this.#credit -= to - from
    this.#frame(id, DATA, bytes, from, to)
    return true
  }

  askForTurn(stream: Stream): void {
    this.#backlogged.add(stream)
    this.#planFlush()
  }

  recall(id: number): void {
    this.#frame(id, RECALL)
  }

  signal(id: number, signal: Signal): void {
    this.#frame(id, SIGNALS[signal])
  }

  closeStream(stream: Stream): void {
    this.#backlogged.delete(stream)
    if (this.#streams.delete(stream.id)) this.#frame(stream.id, CLOSE)
  }

  receive(packet: Buffer): void {
    this.#silentBeats = this.#busyBeats = 0
    if (this.#received.push(packet) === 1) this.#read()
  }

  /** Like `receive`, for a connection that splits its bytes anywhere and reuses its buffer. */
  receiveBytes(shared: Buffer, length: number): void {
    const bytes = Buffer.concat([this.#partial, shared.subarray(0, length)])
    let end = 0
    while (end + HEAD_BYTES <= bytes.length) {
      const payloadBytes = bytes.readUInt32LE(end + 4) >>> 8
      if (payloadBytes > SLICE_BYTES) return this.destroy()
      if (end + HEAD_BYTES + payloadBytes > bytes.length) break
      end += HEAD_BYTES + payloadBytes
    }
    this.#silentBeats = 0
    this.#partial = end === bytes.length ? NOTHING : bytes.subarray(end)
    if (end > 0) this.receive(end === bytes.length ? bytes : bytes.subarray(0, end))
  }

  /**
   * Processes frames up to a budget for each turn. One packet may bring work for thousands of sessions, and the
   * cluster's heartbeats must get through in between.
   */
  #read(): void {
    while (this.#received.length > 0 && this.isOpen && this.#budget > 0) this.#readFrame(this.#received[0]!)
    if (this.#taken >= TUNNEL_WINDOW_BYTES / 4) this.giveCredit()
    if (this.#received.length === 0 || !this.isOpen) return
    this.#budget = TURN_BYTES
    this.loop.afterReads(() => this.#read())
  }

  #readFrame(packet: Buffer): void {
    const from = this.#at + HEAD_BYTES
    if (from > packet.length) return this.destroy()
    const id = packet.readInt32LE(this.#at)
    const word = packet.readInt32LE(this.#at + 4)
    const to = from + (word >>> 8)
    if (to > packet.length || to - from > SLICE_BYTES) return this.destroy()
    this.#budget -= FRAME_COST_BYTES + to - from
    this.#at = to === packet.length ? 0 : to
    if (this.#at === 0) this.#received.shift()
    if ((word & 0xff) !== DATA) return this.#control(id, word & 0xff, packet.subarray(from, to))
    this.#taken += to - from
    this.#streams.get(id)?.reader.data(packet, from, to)
  }

  #control(id: number, type: number, payload: Buffer): void {
    if (type === OPEN && this.#accept && !this.#streams.has(id)) this.#accept(this.#add(id), payload.toString())
    else if (type === CLOSE) this.#streams.get(id)?.lose()
    else if (type === RECALL) this.#streams.get(id)?.reader.recalled?.()
    else if (type === SIGNALS.pause || type === SIGNALS.resume) this.#streams.get(id)?.setHeld(type === SIGNALS.pause)
    else if (type === SIGNALS.end) this.#streams.get(id)?.reader.ended?.()
    else if (type === CREDIT) {
      this.#credit += id
      this.#planFlush()
    } else this.destroy()
  }

  /**
   * Call this every TUNNEL_HEARTBEAT_MS. Silence is measured in these calls and not by the clock, so that a stall of
   * this process does not count against the other end.
   */
  beat(isPeerBusy = false): void {
    if (isPeerBusy && this.busyMs < BUSY_MS_MAX) this.#busyBeats++
    else this.#silentBeats++
    if (this.#silentBeats * TUNNEL_HEARTBEAT_MS > TUNNEL_SILENCE_MS) return this.destroy()
    this.giveCredit()
    if (this.busyMs > FAILURE_TIMEOUT_MS) for (const {reader} of this.#streams.values()) reader.overdue?.()
  }

  /**
   * Called when the connection has ended. Replies that have arrived are still delivered. Requests that have arrived are
   * not started, because their replies could not be sent.
   */
  lineEnded(): void {
    this.#budget = Infinity
    if (this.#accept === null) this.#read()
    this.destroy()
  }

  /** Closes the tunnel and notifies all streams. Do not call it while a client is being served. */
  destroy(): void {
    if (!this.isOpen) return
    this.isOpen = false
    this.#line.destroy()
    for (const stream of this.#streams.values()) stream.lose()
  }

  /** Returns credit for the consumed bytes. This also serves as the heartbeat. */
  giveCredit(): void {
    this.#frame(this.#taken, CREDIT)
    this.#taken = 0
  }

  #frame(id: number, type: number, bytes: Buffer = NOTHING, from = 0, to = bytes.length): void {
    if (!this.isOpen) return
    const length = to - from
    if (this.#end + HEAD_BYTES + length > this.#block.length) {
      this.#sendPacket()
      this.#block = Buffer.allocUnsafeSlow(BLOCK_BYTES)
      this.#start = this.#end = 0
    }
    const block = this.#block
    const at = this.#head(id, type, length)
    if (length > LOOP_MAX) bytes.copy(block, at, from, to)
    else for (let i = 0; i < length; i++) block[at + i] = bytes[from + i]!
    this.#end = at + length
    this.#planFlush()
  }

  /**
   * Writes a frame's head, and returns the offset for its payload. Data is appended to the stream's previous frame if
   * possible, because each frame costs the other end time.
   */
  #head(id: number, type: number, length: number): number {
    const block = this.#block
    const last = this.#lastData
    const joined = this.#end - last - HEAD_BYTES + length
    if (type === DATA && last >= 0 && joined <= SLICE_BYTES && block.readInt32LE(last) === id) {
      block.writeInt32LE(DATA | (joined << 8), last + 4)
      return this.#end
    }
    this.#lastData = type === DATA ? this.#end : -1
    return block.writeInt32LE(type | (length << 8), block.writeInt32LE(id, this.#end))
  }

  /**
   * Schedules a flush right after the current input. Waiting longer would gain nothing, because both ends write a
   * turn's data for the tunnel all at once.
   */
  #planFlush(): void {
    if (this.#isFlushPlanned) return
    this.#isFlushPlanned = true
    this.loop.afterInput(this.#flush)
  }

  readonly #flush = (): void => {
    for (const stream of this.#backlogged) {
      if (this.#credit <= 0) break
      this.#backlogged.delete(stream)
      stream.takeTurn(SLICE_BYTES)
    }
    this.#isFlushPlanned = false
    this.#sendPacket()
  }

  #sendPacket(): void {
    this.#lastData = -1
    if (this.#end > this.#start && this.isOpen) this.#line.send(this.#block.subarray(this.#start, this.#end))
    this.#start = this.#end
  }
}

/** A tunnel whose other end is in this process, where `accept` gets its streams. */
export function loopTunnel(loop: TurnLoop, accept: (stream: Stream, address: string) => void): Tunnel {
  const lineTo = (end: () => Tunnel): Line => ({
    send: (packet) => loop.afterReads(() => end().receive(packet)),
    destroy: () => end().destroy(),
  })
  const far: Tunnel = new Tunnel(
    loop,
    lineTo(() => near),
    accept,
  )
  const near: Tunnel = new Tunnel(
    loop,
    lineTo(() => far),
  )
  return near
}
