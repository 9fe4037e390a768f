/**
 * Reads an RDB file from its magic to its checksum, in steps. Memory use is bounded by the file's largest string. Bytes
 * after the checksum are not read.
 */
import {KEY_BYTES_MAX, SCRIPT_BYTES_MAX} from '../constants.ts'
import * as rdb from './format.ts'
import {openValue} from './read-value.ts'
import {SKIPPED_INDEXES, skipKeyMetadata, skipModuleData} from './skip.ts'
import {STEP_BYTES, type Reading, type ValueSink} from './value-sink.ts'
import {readTemplate} from './templates.ts'
import type {RdbInput} from './input.ts'
import type {Span} from './span.ts'

/** Describes the current key. The reader reuses one object for all keys. */
export interface KeyHead {
  db: number
  readonly name: Span
  /** The type's name as TYPE returns it, or a description if kv has no such type. */
  type: string
  /** Unix ms, or Infinity. */
  expireAt: number
  /** BLESS protects it from eviction. */
  isBlessed: boolean
}

export interface FileSink extends ValueSink {
  /** Announces the number of keys without an expiry that follow. The number comes from the file and is unchecked. */
  expect?(db: number, keys: number): void
  /** The key's value comes between these two calls. */
  beginKey(head: KeyHead): void
  endKey(): void
  /** Reports skipped data that kv cannot hold. `key` is null if the data belongs to no key. */
  unsupported(what: string, key: KeyHead | null): void
  /** The source of a library of functions. */
  library(source: Buffer): void
  /** A fact about the server, such as `redis-ver` or `repl-offset`. `lua` is a cached script. */
  aux(name: string, value: Buffer): void
}

export class RdbFileReader {
  readonly #input: RdbInput
  readonly #sink: FileSink
  readonly #head: KeyHead
  version = 0
  /** The key that is being read, for messages; null between keys. */
  key: KeyHead | null = null

  constructor(input: RdbInput, sink: FileSink) {
    this.#input = input
    this.#sink = sink
    this.#head = {db: 0, name: input.key, type: '', expireAt: Infinity, isBlessed: false}
  }

  /** A step is about 64 KB of the file. Throws an RdbError. */
  *read(): Reading {
    const input = this.#input
    this.#readMagic()
    let until = STEP_BYTES
    for (let type = input.byte(); type !== rdb.OPCODE_EOF; type = input.byte()) {
      if (type >= rdb.OPCODE_FIRST) this.#readOpcode(type)
      else {
        const value = this.#beginKey(type)
        while (value?.next().done === false) {
          if (input.position < until) continue
          until = input.position + STEP_BYTES
          yield 1
        }
        this.#endKey()
      }
      if (input.position < until) continue
      until = input.position + STEP_BYTES
      yield 1
    }
    if (this.version >= rdb.VERSION_CHECKSUM) input.readChecksum()
  }

  #readMagic(): void {
    const magic = this.#input.raw(this.#input.value, rdb.MAGIC_BYTES)
    this.version = rdb.versionOfMagic(magic.view()) ?? rdb.damaged('it does not begin with REDIS or VALKEY')
    if (this.version > 0 && magic.text() === rdb.magicOf(this.version)) return
    throw new rdb.RdbError('version', `its format is ${magic.text()}, which no Redis or Valkey writes`)
  }

  /** Returns the steps of the value, if it has any. */
  #beginKey(type: number): Reading | null {
    const [input, head, sink] = [this.#input, this.#head, this.#sink]
    input.string(head.name, KEY_BYTES_MAX)
    this.key = head
    const form = openValue(input, type, this.version)
    if (typeof form === 'string') {
      head.type = form
      sink.unsupported(head.type, head)
      this.key = null
      return null
    }
    head.type = form.type
    sink.beginKey(head)
    if (type !== rdb.TYPE_STRING) return form.read(input, sink, this.version)
    // Most keys are strings, and a generator would cost as much as all the rest.
    sink.string(input.string(input.value))
    return null
  }

  #endKey(): void {
    if (this.key !== null) this.#sink.endKey()
    this.key = null
    this.#head.expireAt = Infinity
    this.#head.isBlessed = false
  }

  #readOpcode(opcode: number): void {
    const [input, head, sink] = [this.#input, this.#head, this.#sink]
    switch (opcode) {
      case rdb.OPCODE_EXPIRE_MS: {
        const at = input.timeMs()
        head.expireAt = at === -1 ? Infinity : at
        return
      }
      case rdb.OPCODE_EXPIRE_S:
        return void (head.expireAt = input.timeS() * 1000)
      case rdb.OPCODE_SELECT:
        return void (head.db = input.length())
      case rdb.OPCODE_AUX:
        return sink.aux(input.string(input.name).text(), input.string(input.value).copy())
      case rdb.OPCODE_FUNCTION:
        return sink.library(input.string(input.value, SCRIPT_BYTES_MAX).copy())
      case rdb.OPCODE_MODULE_AUX: {
        const what = skipModuleData(input)
        if (what === SKIPPED_INDEXES) return sink.loss(what)
        return what === null ? undefined : sink.unsupported(what, null)
      }
      case rdb.OPCODE_FREQUENCY:
        return void input.byte()
      case rdb.OPCODE_IDLE:
        return this.#skipLengths(1)
      case rdb.OPCODE_RESIZE:
        return this.#readCounts()
      case rdb.OPCODE_SLOT_INFO:
        // Valkey stores the same information in an aux field of this name.
        sink.aux('slot-info', Buffer.alloc(0))
        return this.#skipLengths(3)
      case rdb.OPCODE_243:
        if (this.version < rdb.VERSION_VALKEY) return sink.unsupported(skipKeyMetadata(input), null)
        // The name of a slot migration, and its ranges.
        input.string(input.value)
        return this.#skipLengths(2 * input.count())
      case rdb.OPCODE_FUNCTION_RC:
        throw new rdb.RdbError('unsupported', 'it has functions in the form of a release candidate of Redis 7.0')
      default:
        return this.#readOwnOpcode(opcode)
    }
  }

  /** Reads an opcode that only one of the two servers has. */
  #readOwnOpcode(opcode: number): void {
    const isOfRedis = this.version < rdb.VERSION_VALKEY
    if (isOfRedis && opcode === rdb.OPCODE_REDIS_BLESS) this.#head.isBlessed = true
    else if (isOfRedis && opcode === rdb.OPCODE_REDIS_TEMPLATE) readTemplate(this.#input)
    else throw rdb.unknown(`it has the opcode ${opcode}`, this.version)
  }

  #readCounts(): void {
    const [keys, expiring] = [this.#input.length(), this.#input.length()]
    this.#sink.expect?.(this.#head.db, keys - expiring)
  }

  #skipLengths(count: number): void {
    for (let left = count; left > 0; left--) this.#input.length()
  }
}
