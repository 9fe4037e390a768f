/**
 * Tracks each key's use for eviction, in 24 bits of its header (node.ts). As in Redis, the eviction policy decides what
 * the bits mean:
 *
 *   LFU policies   the minute of the last use (16 bits) and a counter (8 bits). The counter grows with the logarithm of
 *                  the uses (Morris 1978) and falls while the key is idle.
 *   the others     the second of the last use
 *
 * A write often gives the key a new node. The counter must move with it, or SET would make a hot key look new. The bits
 * are in no record, so a promoted replica counts from scratch.
 *
 * Hot path: `touch`, measured by `npm run bench`.
 */
import {Prng} from '../../../base/prng.ts'
import {IDLE_SECONDS_MAX, idleSeconds, setUsed, usedBits} from './node.ts'
import type {Memory} from './memory.ts'

export const FREQUENCY_MAX = 255
/** A new key's LFU counter starts above zero, so that the key has time to be used before it is evicted. */
const FREQUENCY_NEW = 5
const MINUTE_MASK = 0xffff
/**
 * If the clock was set back by at most this many minutes, a key whose last use seems to be in the future is not idle.
 */
const MINUTES_AHEAD_MAX = 60

export class Usage {
  /** Unix time in seconds. The engine keeps it up to date. */
  clock = 0
  /** True while an LFU eviction policy is selected. */
  isCounting = false
  /** `lfu-log-factor`: the larger it is, the more uses each step of the counter takes. */
  logFactor = 10
  /** `lfu-decay-time`: the counter falls by one for each such idle period; 0 = never. */
  decayMinutes = 1
  readonly #memory: Memory
  readonly #random: Prng

  constructor(memory: Memory, seed: number) {
    this.#memory = memory
    this.#random = new Prng(seed)
  }

  /** The usage bits of a new key. */
  get initial(): number {
    return this.isCounting ? this.#bitsOf(FREQUENCY_NEW) : this.clock
  }

  /** The usage bits that a key should have after it is overwritten. `node` is 0 for a new key. */
  afterWrite(node: number): number {
    return this.isCounting && node !== 0 ? usedBits(this.#memory, node) : this.initial
  }

  /** Restores the bits from `afterWrite` on a key that was deleted and created again. Does nothing if `node` is 0. */
  resume(node: number, bits: number): void {
    if (node !== 0) setUsed(this.#memory, node, bits)
  }

  /** Copies the LFU bits from `old` to the node `fresh` that replaces it. */
  carry(old: number, fresh: number): void {
    if (this.isCounting) setUsed(this.#memory, fresh, usedBits(this.#memory, old))
  }

  /** Records that a command has used the key. */
  touch(node: number): void {
    setUsed(this.#memory, node, this.isCounting ? this.#bitsOf(this.#raised(this.frequency(node))) : this.clock)
  }

  /** The key's counter, 0 to 255. Meaningful only under an LFU policy. */
  frequency(node: number): number {
    const bits = usedBits(this.#memory, node)
    const decay = this.decayMinutes > 0 ? Math.floor(this.#idleMinutes(bits) / this.decayMinutes) : 0
    return Math.max(0, (bits & FREQUENCY_MAX) - decay)
  }

  #idleMinutes(bits: number): number {
    const minutes = (this.#minute - (bits >>> 8)) & MINUTE_MASK
    return minutes <= MINUTE_MASK - MINUTES_AHEAD_MAX ? minutes : 0
  }

  /** Seconds since the key's last use. Under an LFU policy only whole minutes are known. */
  idleSeconds(node: number): number {
    if (this.isCounting) return 60 * this.#idleMinutes(usedBits(this.#memory, node))
    return idleSeconds(this.#memory, node, this.clock)
  }

  /** The seconds for which the key has surely not been used. */
  idleSecondsMin(node: number): number {
    return this.isCounting ? Math.max(0, this.idleSeconds(node) - 60 + (this.clock % 60)) : this.idleSeconds(node)
  }

  /** True if the key was used less than this many seconds ago. Under an LFU policy: in this minute, and often. */
  wasUsedWithin(node: number, seconds: number): boolean {
    return this.idleSeconds(node) < seconds && (!this.isCounting || this.frequency(node) > FREQUENCY_NEW + 1)
  }

  /** Applies RESTORE's IDLETIME or FREQ, each -1 if not given. A value that the policy does not track is ignored. */
  restore(node: number, idle: number, frequency: number): void {
    let bits = this.initial
    if (this.isCounting && frequency >= 0) bits = this.#bitsOf(frequency)
    else if (!this.isCounting && idle >= 0) bits = this.clock - Math.min(idle, IDLE_SECONDS_MAX)
    setUsed(this.#memory, node, bits)
  }

  #raised(frequency: number): number {
    if (frequency === FREQUENCY_MAX) return frequency
    const oneIn = Math.max(0, frequency - FREQUENCY_NEW) * this.logFactor + 1
    return this.#random.next32() * oneIn < 2 ** 32 ? frequency + 1 : frequency
  }

  get #minute(): number {
    return Math.floor(this.clock / 60) & MINUTE_MASK
  }

  #bitsOf(frequency: number): number {
    return (this.#minute << 8) | frequency
  }
}
