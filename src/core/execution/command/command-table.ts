/**
 * Finds a command by the bytes of its name in a request. It uses an open hash table over the lower-cased name, and
 * creates no string. Hot path: measured by `npm run bench`.
 */
import {knownView} from '../../../base/bytes.ts'
import {Command} from './command.ts'
import type {CommandSpec} from './command.ts'
import type {Request} from '../../../resp/request.ts'

const NAME_BYTES_MAX = 64

export class CommandTable {
  readonly byName: ReadonlyMap<string, Command>
  readonly #slots: (Command | null)[]
  readonly #names: (Uint8Array | null)[]
  readonly #mask: number
  /**
   * Caches the last command found, and its name as spelled if that fits in 8 bytes. Most requests use the same command
   * as the one before.
   */
  #last: Command | null = null
  #lastLow = 0
  #lastHigh = 0
  #lastLength = 0
  #all: readonly Command[] | null = null

  constructor(specs: readonly CommandSpec[]) {
    this.byName = new Map(specs.map((spec) => [spec.name, new Command(spec)]))
    let size = 64
    while (size < this.byName.size * 4) size *= 2
    this.#mask = size - 1
    this.#slots = new Array<Command | null>(size).fill(null)
    this.#names = new Array<Uint8Array | null>(size).fill(null)
    for (const [name, command] of this.byName) this.#add(name, command)
    for (const [id, command] of this.all.entries()) command.id = id
  }

  /** All commands and subcommands. */
  get all(): readonly Command[] {
    return (this.#all ??= [...this.byName.values()].flatMap(({family}) => family))
  }

  /** The command that argument 0 names, or null. */
  find(request: Request): Command | null {
    const bytes = request.buf
    const from = request.off[0]!
    const length = request.len[0]!
    const view = knownView(bytes)
    if (view === null || length > 8 || from + 8 > bytes.length) return this.#search(bytes, from, length)
    // For a name shorter than four bytes this also reads the bytes after it, which are always the same on the wire.
    const low = view.getInt32(from, true)
    const high = length > 4 ? view.getInt32(from + length - 4, true) : 0
    if (low !== this.#lastLow || high !== this.#lastHigh || length !== this.#lastLength) {
      this.#last = this.#search(bytes, from, length)
      this.#lastLow = low
      this.#lastHigh = high
      this.#lastLength = length
    }
    return this.#last
  }

  /** As `find`, but the subcommand if the request names one. */
  resolve(request: Request): Command | null {
    const found = this.find(request)
    if (!found?.subcommands || request.argc === 1) return found
    const from = request.off[1]!
    const name = request.buf.toString('latin1', from, from + Math.min(request.len[1]!, NAME_BYTES_MAX))
    return found.subcommands.get(name.toLowerCase()) ?? null
  }

  #search(bytes: Buffer, from: number, length: number): Command | null {
    if (length > NAME_BYTES_MAX) return null
    const end = from + length
    let hash = length
    for (let i = from; i < end; i++) hash = (Math.imul(hash, 31) + (bytes[i]! | 32)) | 0
    for (let slot = (hash ^ (hash >>> 9)) & this.#mask; ; slot = (slot + 1) & this.#mask) {
      const name = this.#names[slot]!
      if (name === null) return null
      if (isName(name, bytes, from, length)) return this.#slots[slot]!
    }
  }

  #add(name: string, command: Command): void {
    const bytes = Buffer.from(name, 'latin1')
    let hash = bytes.length
    for (const byte of bytes) hash = (Math.imul(hash, 31) + (byte | 32)) | 0
    let slot = (hash ^ (hash >>> 9)) & this.#mask
    while (this.#slots[slot] !== null) slot = (slot + 1) & this.#mask
    this.#slots[slot] = command
    this.#names[slot] = bytes
  }
}

function isName(name: Uint8Array, bytes: Buffer, from: number, length: number): boolean {
  if (name.length !== length) return false
  for (let i = 0; i < length; i++) {
    const byte = bytes[from + i]!
    const lower = byte >= 65 && byte <= 90 ? byte | 32 : byte
    if (lower !== name[i]) return false
  }
  return true
}
