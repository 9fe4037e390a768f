/**
 * Checks a JSON text and writes its compact form, a few kilobytes at a time. `JSON.parse` would round 64-bit integers,
 * reorder numeric names, fill the heap and never yield.
 *
 * The compact form has no white space and one spelling for each string and number. So equal scalars have equal bytes.
 *
 * Hot path: `npm run bench -- json`.
 */
import {checkBytes, checkDepth, checkMembers, checkName} from '../limits.ts'
import {CLOSE_ARRAY, CLOSE_OBJECT, COLON, COMMA, OPEN_ARRAY, OPEN_OBJECT, QUOTE} from '../tokens.ts'
import {ScalarParser} from './scalars.ts'

export const PARSED_BYTES = 8 * 1024

/** The states: what the parser expects next. A first value or name may be missing. */
const VALUE = 0
const FIRST_VALUE = 1
const NAME = 2
const FIRST_NAME = 3
const AFTER_NAME = 4
const AFTER_VALUE = 5
const IN_STRING = 6
const IN_NAME = 7

const IN_ARRAY = -1
/** The first names of an object are compared by their hashes, which needs no allocation. */
const HASHED_NAMES = 64
/**
 * The largest factor by which compacting can grow a text; `1e15,` is the worst case. TOKEN_BYTES is extra room for a
 * token that runs past the end of a step.
 */
const GROWTH_MAX = 4
const TOKEN_BYTES = 64

export class JsonParser extends ScalarParser {
  /** The deepest nesting so far. */
  depth = 0
  /** Some object may have a name twice. */
  mayRepeatNames = false
  #state = VALUE
  /** The number of open containers. */
  #level = 0
  /** By level: IN_ARRAY, or where the object's names begin in `#hashes`. */
  readonly #starts = [IN_ARRAY]
  readonly #hashes = [0]
  #hashCount = 0
  /** By level: the names after the first HASHED_NAMES. */
  readonly #moreNames = new Map<number, Set<string>>()
  #nameStart = 0

  override begin(input: Buffer, from: number, end: number): void {
    checkBytes(end - from)
    super.begin(input, from, end)
    this.depth = this.#level = this.#hashCount = 0
    this.mayRepeatNames = false
    this.#state = VALUE
    if (this.#moreNames.size > 0) this.#moreNames.clear()
  }

  /** Reads about PARSED_BYTES. True at the end of the text. Throws a JsonError. */
  step(): boolean {
    const {input, out} = this
    const limit = Math.min(this.end, this.at + PARSED_BYTES)
    this.reserve(roomForStep(limit - this.at))
    let state = this.#state
    while (this.at < limit) {
      if (state >= IN_STRING) {
        if (this.string(limit)) state = state === IN_NAME ? this.#endName() : AFTER_VALUE
        continue
      }
      const byte = input[this.at]!
      if (byte === QUOTE && state <= FIRST_NAME) {
        this.#nameStart = out.length
        state = state >= NAME ? IN_NAME : IN_STRING
      } else if (byte === COLON && state === AFTER_NAME) state = VALUE
      else if (byte === COMMA && state === AFTER_VALUE && this.#level > 0) state = this.#isInArray ? VALUE : NAME
      else if (byte <= 32 && this.#skipSpace(byte)) continue
      else if (byte === CLOSE_ARRAY || byte === CLOSE_OBJECT) state = this.#close(byte, state)
      else if (state > FIRST_VALUE) this.#failIn(state)
      else if (byte === OPEN_ARRAY || byte === OPEN_OBJECT) state = this.#open(byte)
      else {
        this.scalar(byte)
        state = AFTER_VALUE
        continue
      }
      out.bytes[out.length++] = byte
      this.at++
    }
    this.#state = state
    checkBytes(out.length)
    if (this.at < this.end) return false
    if (state === AFTER_VALUE && this.#level === 0) return true
    const open =
      state >= IN_STRING ? 'a string' : state === VALUE ? 'a value' : this.#isInArray ? 'a list' : 'an object'
    this.fail(`EOF while parsing ${open}`)
  }

  get #isInArray(): boolean {
    return this.#starts[this.#level] === IN_ARRAY
  }

  #skipSpace(byte: number): boolean {
    if (byte === 10) {
      this.line++
      this.lineStart = this.at + 1
    } else if (byte !== 32 && byte !== 9 && byte !== 13) return false
    this.at++
    return true
  }

  #open(byte: number): number {
    if (++this.#level > this.depth) checkDepth((this.depth = this.#level))
    this.#starts[this.#level] = byte === OPEN_ARRAY ? IN_ARRAY : this.#hashCount
    return byte === OPEN_ARRAY ? FIRST_VALUE : FIRST_NAME
  }

  #close(byte: number, state: number): number {
    const mayClose = state === AFTER_VALUE || state === FIRST_VALUE || state === FIRST_NAME
    if (!mayClose || this.#level === 0 || this.#isInArray !== (byte === CLOSE_ARRAY)) this.#failIn(state)
    if (byte === CLOSE_OBJECT) {
      this.#hashCount = this.#starts[this.#level]!
      if (this.#moreNames.size > 0) this.#moreNames.delete(this.#level)
    }
    this.#level--
    return AFTER_VALUE
  }

  #endName(): number {
    const {bytes, length} = this.out
    const hashes = this.#hashes
    const first = this.#starts[this.#level]!
    checkName(length - this.#nameStart)
    let hash = 0
    for (let at = this.#nameStart + 1; at < length - 1; at++) hash = (Math.imul(hash, 131) + bytes[at]!) & 0x3fffffff
    for (let i = first, end = this.#hashCount; i < end; i++) if (hashes[i] === hash) this.mayRepeatNames = true
    if (this.#hashCount - first < HASHED_NAMES) hashes[this.#hashCount++] = hash
    else this.#noteName(bytes.toString('latin1', this.#nameStart, length))
    return AFTER_NAME
  }

  #noteName(name: string): void {
    const names = this.#moreNames.get(this.#level) ?? new Set()
    if (names.size === 0) this.#moreNames.set(this.#level, names)
    if (names.size === names.add(name).size) this.mayRepeatNames = true
    checkMembers(HASHED_NAMES + names.size)
  }

  #failIn(state: number): never {
    if (state <= FIRST_VALUE) this.fail('expected value')
    if (state <= FIRST_NAME) this.fail('key must be a string')
    if (state === AFTER_NAME) this.fail('expected `:`')
    this.fail(this.#level === 0 ? 'trailing characters' : `expected \`,\` or \`${this.#isInArray ? ']' : '}'}\``)
  }
}

/** The most that one step writes of a text of this length. */
export function roomForStep(bytes: number): number {
  return GROWTH_MAX * Math.min(bytes, PARSED_BYTES) + TOKEN_BYTES
}
