/**
 * Shared memory through which the engine's thread and a script's thread exchange messages. They take turns, so one
 * buffer serves both directions. A message that does not fit travels in parts, and each part is answered by MORE.
 *
 * Hot path: each command of a long script is two messages. `npm run bench -- long` measures it.
 */
import type {Message} from '../core/execution/script-threads.ts'

export const ENGINE = 0
export const THREAD = 1

const [TURN, KIND, OFFSET, LENGTH, TOTAL, STOP] = [0, 1, 2, 3, 4, 5]
const CELLS_BYTES = 64
const PART_BYTES = 256 * 1024
const MORE = 0
/**
 * Waking a sleeping thread takes several times as long as a command, so a thread first spins this many times, about 50
 * µs. When cores are scarce, spinning only delays the other side. So each failed spin halves the next one, and the full
 * length is tried again every SPIN_AGAIN_WAITS waits.
 */
const SPINS_MAX = 8192
const SPIN_AGAIN_WAITS = 64

export function pipeMemory(): SharedArrayBuffer {
  return new SharedArrayBuffer(CELLS_BYTES + PART_BYTES)
}

export class Pipe {
  readonly #cells: Int32Array
  readonly #shared: Buffer
  readonly #side: number
  /** Small messages are copied here. */
  readonly #own = Buffer.allocUnsafeSlow(PART_BYTES)
  #incoming: Buffer = this.#own
  /** The message that is being sent: the piece and the byte of it that come next, and the bytes that were sent. */
  readonly #outgoing = {kind: 0, pieces: [] as readonly Buffer[], index: 0, at: 0, sent: 0, total: 0}
  #spins = SPINS_MAX
  #waits = 0

  constructor(memory: SharedArrayBuffer, side: number) {
    this.#cells = new Int32Array(memory, 0, CELLS_BYTES / Int32Array.BYTES_PER_ELEMENT)
    this.#shared = Buffer.from(memory, CELLS_BYTES)
    this.#side = side
  }

  get isOurTurn(): boolean {
    return Atomics.load(this.#cells, TURN) === this.#side
  }

  /** True while the engine wants the turn back from a thread that is computing. */
  get mustStop(): boolean {
    return Atomics.load(this.#cells, STOP) === 1
  }

  set mustStop(isWanted: boolean) {
    Atomics.store(this.#cells, STOP, Number(isWanted))
  }

  /** Blocks this thread for at most `timeoutMs`. Returns true if it is our turn. */
  wait(timeoutMs: number): boolean {
    if (++this.#waits % SPIN_AGAIN_WAITS === 0) this.#spins = SPINS_MAX
    for (let i = this.#spins; i > 0; i--) {
      if (!this.isOurTurn) continue
      this.#spins = SPINS_MAX
      return true
    }
    this.#spins >>= 1
    // The wake-up for an earlier turn may come late.
    while (!this.isOurTurn) {
      if (Atomics.wait(this.#cells, TURN, 1 - this.#side, timeoutMs) === 'timed-out') return this.isOurTurn
    }
    return true
  }

  /** Resolves when it may be our turn. */
  async whenOurTurn(): Promise<void> {
    await Atomics.waitAsync(this.#cells, TURN, 1 - this.#side).value
  }

  /** Call only in our turn. Sending ends the turn. */
  send(kind: number, pieces: readonly Buffer[]): void {
    const outgoing = this.#outgoing
    outgoing.kind = kind
    outgoing.pieces = pieces
    outgoing.index = outgoing.at = outgoing.sent = outgoing.total = 0
    for (const piece of pieces) outgoing.total += piece.length
    this.#sendPart()
  }

  #sendPart(): void {
    const cells = this.#cells
    const outgoing = this.#outgoing
    let length = 0
    while (length < PART_BYTES && outgoing.index < outgoing.pieces.length) {
      const piece = outgoing.pieces[outgoing.index]!
      const copied = piece.copy(this.#shared, length, outgoing.at)
      length += copied
      if ((outgoing.at += copied) < piece.length) break
      outgoing.index++
      outgoing.at = 0
    }
    cells[OFFSET] = outgoing.sent
    cells[LENGTH] = length
    cells[TOTAL] = outgoing.total
    if ((outgoing.sent += length) === outgoing.total) outgoing.pieces = []
    this.#pass(outgoing.kind)
  }

  #pass(kind: number): void {
    this.#cells[KIND] = kind
    Atomics.store(this.#cells, TURN, 1 - this.#side)
    Atomics.notify(this.#cells, TURN)
  }

  /** Call only in our turn. Returns null, and ends the turn, if only a part of a message was received or sent. */
  take(): Message | null {
    const cells = this.#cells
    const kind = cells[KIND]!
    if (kind === MORE) {
      this.#sendPart()
      return null
    }
    const offset = cells[OFFSET]! >>> 0
    const length = cells[TOTAL]! >>> 0
    if (offset === 0) this.#incoming = length < PART_BYTES ? this.#own : Buffer.allocUnsafeSlow(length)
    const bytes = this.#incoming
    if (offset + this.#shared.copy(bytes, offset, 0, cells[LENGTH]) < length) {
      this.#pass(MORE)
      return null
    }
    this.#incoming = this.#own
    return {kind, bytes, length}
  }
}
