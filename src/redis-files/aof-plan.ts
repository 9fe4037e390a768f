/**
 * A first pass over the commands of an append-only file. It finds where they end, and which keys of the base they may
 * use. Only those need to be in memory while the commands run. The others stay as they are, unless their database is
 * flushed or swapped.
 */
import {DATABASES_MAX} from '../constants.ts'
import {hashBytes} from '../core/storage/keyspace/hash.ts'
import {argumentText, damaged, readCommands, type CommandRange} from './aof-commands.ts'
import type {Span} from '../rdb/span.ts'
import type {Request} from '../resp/request.ts'

/** The size of the bitmap of hashed key names. A collision only costs memory. */
const BITS = 2 ** 27
const HASHED_BYTES_MAX = 256
/** Commands that may use keys that are not among their arguments. */
const FORMS_KEYS = new Set(['eval', 'evalsha', 'fcall', 'sort'])
const CHANGES_DATABASES = new Set(['select', 'flushdb', 'flushall', 'swapdb'])
export const FLUSHED = -1

export class AofPlan {
  /** The ranges of commands to replay, without an unfinished command or transaction at the end. */
  readonly ranges: CommandRange[] = []
  /** Sentences about what was cut off. */
  readonly notes: string[] = []
  readonly #named = new Uint8Array(BITS / 8)
  #usesAll = false
  /** Maps each database of the base to the database in which its keys end up, or to FLUSHED. */
  readonly #fates = Int16Array.from({length: DATABASES_MAX}, (_, db) => db)

  mayUse({buf, off, len}: Span): boolean {
    const bit = bitOf(buf, off, len)
    return this.#usesAll || (this.#named[bit >> 3]! & (1 << (bit & 7))) !== 0
  }

  fateOf(db: number): number {
    return this.#fates[db] ?? db
  }

  /** In steps. Errors: E_REDIS_FILE. */
  *read(ranges: readonly CommandRange[]): Generator<void> {
    for (const range of ranges) {
      const {file, from} = range
      let changesDatabases = false
      const steps = readCommands(range, (name, request) => {
        changesDatabases ||= name !== 'select' && CHANGES_DATABASES.has(name)
        this.#noteNames(name, request)
      })
      let step = steps.next()
      for (; !step.done; step = steps.next()) yield
      const end = step.value
      if (end < range.end && ranges.slice(ranges.indexOf(range) + 1).some((later) => later.from < later.end))
        throw damaged(file, end, 'it ends in the middle of a command or transaction, and is not the last file')
      if (end < range.end)
        this.notes.push(
          `${file.name} ends with an unfinished command or transaction: ${range.end - end} bytes are left out.`,
        )
      this.ranges.push({file, from, end})
      if (changesDatabases) yield* this.#followDatabases({file, from, end})
    }
  }

  /** Any argument may be a key. */
  #noteNames(name: string, {buf, off, len, argc}: Request): void {
    this.#usesAll ||= FORMS_KEYS.has(name)
    for (let i = 1; i < argc; i++) {
      const bit = bitOf(buf, off[i]!, len[i]!)
      this.#named[bit >> 3]! |= 1 << (bit & 7)
    }
  }

  /** Tracks SWAPDB and flushes. This is a separate pass, because an unfinished transaction must not count. */
  *#followDatabases(range: CommandRange): Generator<void> {
    let selected = 0
    const steps = readCommands(range, (name, request) => {
      if (!CHANGES_DATABASES.has(name)) return
      const [a, b] = [1, 2].map((i) => (i < request.argc ? Number(argumentText(request, i)) : 0)) as [number, number]
      if (name === 'select') return void (selected = a)
      const isSwap = name === 'swapdb'
      for (const [db, now] of this.#fates.entries()) {
        if (isSwap) this.#fates[db] = now === a ? b : now === b ? a : now
        else if (name === 'flushall' || now === selected) this.#fates[db] = FLUSHED
      }
    })
    while (!steps.next().done) yield
  }
}

function bitOf(buf: Buffer, off: number, len: number): number {
  return hashBytes(buf, off, Math.min(len, HASHED_BYTES_MAX), len | 0) & (BITS - 1)
}
