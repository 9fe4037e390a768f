/**
 * XXH3 with 64 bits, seed 0 and the default secret: the digest of Redis' DIGEST. Written from the specification
 * (Collet, "xxHash fast digest algorithm", 0.2.0). It is here because the libraries for Node.js are native, start
 * asynchronously, or lack this variant.
 *
 * A long input can be hashed in steps. V8 compiles the BigInt arithmetic of its inner loop to 64-bit instructions, as
 * long as every result passes through `BigInt.asUintN`.
 */
const PRIME32_1 = 0x9e3779b1n
const PRIME32_2 = 0x85ebca77n
const PRIME32_3 = 0xc2b2ae3dn
const PRIME64_1 = 0x9e3779b185ebca87n
const PRIME64_2 = 0xc2b2ae3d27d4eb4fn
const PRIME64_3 = 0x165667b19e3779f9n
const PRIME64_4 = 0x85ebca77c2b2ae63n
const PRIME64_5 = 0x27d4eb2f165667c5n
const PRIME_MX1 = 0x165667919e3779f9n
const PRIME_MX2 = 0x9fb21c651e98df25n

const SECRET_HEX =
  'b8fe6c3923a44bbe7c01812cf721ad1cded46de9839097db7240a4a4b7b3671fcb79e64eccc0e578825ad07dccff7221' +
  'b8084674f743248ee03590e6813a264c3c2852bb91c300cb88d0658b1b532ea371644897a20df94e3819ef46a9deacd8' +
  'a8fa763fe39c343ff9dcbbc7c70b4f1d8a51e04bcdb45931c89f7ec9d9787364eac5ac8334d3ebc3c581a0fffa1363eb' +
  '170ddd51b7f0da49d316552629d4689e2b16be587d47a1fc8ff8b8d17ad031ce45cb3a8f95160428afd7fbcabb4b407e'
const SECRET = new DataView(Uint8Array.from(Buffer.from(SECRET_HEX, 'hex')).buffer)

const MEDIUM_BYTES_MAX = 240
const STRIPE_BYTES = 64
const BLOCK_BYTES = 1024
/** Offsets in the secret. */
const SCRAMBLE_AT = 128
const LAST_STRIPE_AT = 121
const MERGE_AT = 11

/**
 * The hash of one input. Each call gets a view of that input and its offset there, because it may move between steps.
 */
export class Xxh3 {
  readonly #length: number
  readonly #sums = BigUint64Array.of(
    PRIME32_3,
    PRIME64_1,
    PRIME64_2,
    PRIME64_3,
    PRIME64_4,
    PRIME32_2,
    PRIME64_5,
    PRIME32_1,
  )
  #hashedBytes = 0

  constructor(length: number) {
    this.#length = length
  }

  /** Hashes about `bytes` more. False when only the last block is left, which is for `finish`. */
  advance(view: DataView, from: number, bytes: number): boolean {
    const end = Math.min(this.#hashedBytes + bytes, this.#length - BLOCK_BYTES)
    for (; this.#hashedBytes < end; this.#hashedBytes += BLOCK_BYTES) {
      addStripes(this.#sums, view, from + this.#hashedBytes, BLOCK_BYTES / STRIPE_BYTES, 0)
      scramble(this.#sums)
    }
    return this.#hashedBytes < this.#length - BLOCK_BYTES
  }

  /** Hashes what is left, and returns the digest as 16 hex digits. Call it once. */
  finish(view: DataView, from: number): string {
    const length = this.#length
    const hashOfShort = length <= 16 ? hashSmall : hashMedium
    const hash = length <= MEDIUM_BYTES_MAX ? hashOfShort(view, from, length) : this.#finishLong(view, from)
    return hash.toString(16).padStart(16, '0')
  }

  #finishLong(view: DataView, from: number): bigint {
    const sums = this.#sums
    const length = this.#length
    this.advance(view, from, length)
    addStripes(sums, view, from + this.#hashedBytes, Math.floor((length - 1 - this.#hashedBytes) / STRIPE_BYTES), 0)
    addStripes(sums, view, from + length - STRIPE_BYTES, 1, LAST_STRIPE_AT)
    let sum = BigInt(length) * PRIME64_1
    for (let i = 0; i < 8; i += 2)
      sum += fold(sums[i]! ^ secret(MERGE_AT + i * 8), sums[i + 1]! ^ secret(MERGE_AT + i * 8 + 8))
    return avalanche(sum)
  }
}

function addStripes(sums: BigUint64Array, view: DataView, from: number, count: number, secretAt: number): void {
  for (let stripe = 0; stripe < count; stripe++) {
    for (let i = 0; i < 8; i++) {
      const word = view.getBigUint64(from + stripe * STRIPE_BYTES + i * 8, true)
      const mixed = BigInt.asUintN(64, word ^ SECRET.getBigUint64(secretAt + (stripe + i) * 8, true))
      const product = BigInt.asUintN(64, BigInt.asUintN(32, mixed) * BigInt.asUintN(32, mixed >> 32n))
      sums[i ^ 1] = BigInt.asUintN(64, sums[i ^ 1]! + word)
      sums[i] = BigInt.asUintN(64, sums[i]! + product)
    }
  }
}

function scramble(sums: BigUint64Array): void {
  for (let i = 0; i < 8; i++) {
    const sum = sums[i]!
    const shifted = BigInt.asUintN(64, sum >> 47n)
    sums[i] = BigInt.asUintN(64, (sum ^ shifted ^ SECRET.getBigUint64(SCRAMBLE_AT + i * 8, true)) * PRIME32_1)
  }
}

/** 0 to 16 bytes. */
function hashSmall(view: DataView, from: number, length: number): bigint {
  const end = from + length
  if (length === 0) return avalanche64(secret(56) ^ secret(64))
  if (length <= 3) {
    const [first, middle, last] = [view.getUint8(from), view.getUint8(from + (length >> 1)), view.getUint8(end - 1)]
    const combined = last | (length << 8) | (first << 16) | (middle << 24)
    return avalanche64(BigInt((SECRET.getUint32(0, true) ^ SECRET.getUint32(4, true) ^ combined) >>> 0))
  }
  if (length <= 8) {
    const combined = BigInt(view.getUint32(end - 4, true)) | (BigInt(view.getUint32(from, true)) << 32n)
    let value = secret(8) ^ secret(16) ^ combined
    value = u64((value ^ rotate(value, 49n) ^ rotate(value, 24n)) * PRIME_MX2)
    value = u64((value ^ ((value >> 35n) + BigInt(length))) * PRIME_MX2)
    return value ^ (value >> 28n)
  }
  const low = secret(24) ^ secret(32) ^ view.getBigUint64(from, true)
  const high = secret(40) ^ secret(48) ^ view.getBigUint64(end - 8, true)
  const swappedLow = SECRET.getBigUint64(24) ^ SECRET.getBigUint64(32) ^ view.getBigUint64(from)
  return avalanche(BigInt(length) + swappedLow + high + fold(low, high))
}

/** 17 to 240 bytes. */
function hashMedium(view: DataView, from: number, length: number): bigint {
  const mix = (at: number, secretAt: number): bigint =>
    fold(
      view.getBigUint64(from + at, true) ^ secret(secretAt),
      view.getBigUint64(from + at + 8, true) ^ secret(secretAt + 8),
    )
  let sum = BigInt(length) * PRIME64_1
  if (length <= 128) {
    for (let at = 0; 2 * at < length; at += 16) sum += mix(at, 2 * at) + mix(length - at - 16, 2 * at + 16)
    return avalanche(sum)
  }
  for (let at = 0; at < 128; at += 16) sum += mix(at, at)
  sum = avalanche(sum)
  for (let at = 128; at + 16 <= length; at += 16) sum += mix(at, at - 128 + 3)
  return avalanche(sum + mix(length - 16, 119))
}

function secret(at: number): bigint {
  return SECRET.getBigUint64(at, true)
}

function u64(value: bigint): bigint {
  return BigInt.asUintN(64, value)
}

function rotate(value: bigint, bits: bigint): bigint {
  return u64((value << bits) | (value >> (64n - bits)))
}

/** Both halves of the 128-bit product, joined. */
function fold(a: bigint, b: bigint): bigint {
  const product = a * b
  return u64(product) ^ (product >> 64n)
}

function avalanche(sum: bigint): bigint {
  const value = u64(sum)
  const product = u64((value ^ (value >> 37n)) * PRIME_MX1)
  return product ^ (product >> 32n)
}

/** The last step of XXH64. */
function avalanche64(value: bigint): bigint {
  const first = u64((value ^ (value >> 33n)) * PRIME64_2)
  const second = u64((first ^ (first >> 29n)) * PRIME64_3)
  return second ^ (second >> 32n)
}
