/**
 * What a key remembers of its use, in the 24 bits that its head has for that (node.ts). The eviction policy decides
 * what they mean, as in Redis:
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
/** A new key starts above zero, so that it has time to be used before it is evicted. */
const FREQUENCY_NEW = 5
const MINUTE_MASK = 0xffff
/** A key that was used in the future, because the clock was set back by at most this much, is not idle. */
const MINUTES_AHEAD_MAX = 60

export class Usage {
  /** Unix time in seconds. The engine keeps it up to date. */
  clock = 0
  /** An LFU policy is selected. */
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

  /** The bits of a new key. */
  get initial(): number {
    return this.isCounting ? this.#bitsOf(FREQUENCY_NEW) : this.clock
  }

  /** The bits that this key is to have after it is overwritten. Node 0: it is new. */
  afterWrite(node: number): number {
    return this.isCounting && node !== 0 ? usedBits(this.#memory, node) : this.initial
  }

  /** Gives a key that was deleted and made again the bits that `afterWrite` returned before. Node 0: it is gone. */
  resume(node: number, bits: number): void {
    if (node !== 0) setUsed(this.#memory, node, bits)
  }

  /** The node `fresh` takes the place of `old`. */
  carry(old: number, fresh: number): void {
    if (this.isCounting) setUsed(this.#memory, fresh, usedBits(this.#memory, old))
  }

  /** A command uses the key. */
  touch(node: number): void {
    setUsed(this.#memory, node, this.isCounting ? this.#bitsOf(this.#raised(this.frequency(node))) : this.clock)
  }

  /** The key's counter, 0 to 255. Meaningful only under an LFU policy. */
  frequency(node: number): number {
    const bits = usedBits(this.#memory, node)
    const idleMinutes = (this.#minute - (bits >>> 8)) & MINUTE_MASK
    const isIdle = this.decayMinutes > 0 && idleMinutes <= MINUTE_MASK - MINUTES_AHEAD_MAX
    return Math.max(0, (bits & FREQUENCY_MAX) - (isIdle ? Math.floor(idleMinutes / this.decayMinutes) : 0))
  }

  /** Meaningful only under the other policies. */
  idleSeconds(node: number): number {
    return idleSeconds(this.#memory, node, this.clock)
  }

  /** Sets what RESTORE was told of the key; -1 = not given. A value that the policy does not track is ignored. */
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
