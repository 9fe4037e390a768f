/**
 * The two forms of payload that RESTORE takes, as the changes that build their value. The bytes may come from anywhere.
 */
import {RdbError} from '../../../../rdb/format.ts'
import {RdbInput} from '../../../../rdb/input.ts'
import {FOOT_BYTES, checkFoot} from '../../../../rdb/payload.ts'
import {openValue} from '../../../../rdb/read-value.ts'
import {RecordCursor, readFrame, type Change} from '../../../../record/codec.ts'
import {isPayloadFoot, isRecordsPayload, payloadCrc, payloadFramesEnd} from '../../../../record/payload.ts'
import {ChangeSink} from '../../../storage/types/rdb/change-sink.ts'
import type {PartVisitor} from '../../../storage/types/type.ts'
import type {Steps} from '../../../execution/running/generator-job.ts'

export const ERR_PAYLOAD = 'ERR DUMP payload version or checksum are wrong'
const ERR_FORMAT = 'ERR Bad data format'
/** Checking this many bytes costs as much as building one part. */
const CRC32_BYTES_PER_COST = 16 * 1024
export const CRC64_BYTES_PER_COST = 512
const RECORDS_PER_STEP = 64

export interface Payload {
  /** The error for a payload whose checksums are correct, but whose content is not a valid value. */
  readonly errorIfMalformed: string
  /** Returns the error if the version or a checksum is wrong, else null. */
  verify(): Steps<string | null>
  /**
   * Call after `verify`. Fills in `change` with each part, leaving its key as it is, and passes it to `visit`. Each
   * step yields its number of parts. Returns an error, or null.
   */
  read(change: Change, visit: PartVisitor): Steps<string | null>
}

export function payloadOf(bytes: Buffer): Payload {
  return isRecordsPayload(bytes) ? new RecordsPayload(bytes) : new RdbPayload(bytes)
}

class RdbPayload implements Payload {
  readonly errorIfMalformed = ERR_FORMAT
  readonly #bytes: Buffer
  #version = 0

  constructor(bytes: Buffer) {
    this.#bytes = bytes
  }

  *verify(): Steps<string | null> {
    const check = checkFoot(this.#bytes)
    let step = check.next()
    for (; !step.done; step = check.next()) yield step.value / CRC64_BYTES_PER_COST
    this.#version = step.value
    return step.value === 0 ? ERR_PAYLOAD : null
  }

  *read(change: Change, visit: PartVisitor): Steps<string | null> {
    const input = new RdbInput(this.#bytes.subarray(0, -FOOT_BYTES))
    try {
      const form = openValue(input, input.byte(), this.#version)
      if (typeof form === 'string') return `${ERR_FORMAT}: kv has no ${form}`
      yield* form.read(input, new ChangeSink(change, visit), this.#version)
      return null
    } catch (error) {
      if (!(error instanceof RdbError)) throw error
      return error.fault === 'unsupported' ? `${ERR_FORMAT}: ${error.message}` : ERR_FORMAT
    }
  }
}

class RecordsPayload implements Payload {
  readonly errorIfMalformed = ERR_PAYLOAD
  readonly #bytes: Buffer
  readonly #end: number

  constructor(bytes: Buffer) {
    this.#bytes = bytes
    this.#end = payloadFramesEnd(bytes, 0, bytes.length)
  }

  *verify(): Steps<string | null> {
    if (this.#end < 0) return ERR_PAYLOAD
    let crc = 0
    for (let at = 0; at < this.#end;) {
      const verdict = readFrame(this.#bytes, at, this.#end)
      if (verdict.kind !== 'ok') return ERR_PAYLOAD
      const {start, end} = verdict.frame
      crc = payloadCrc(this.#bytes.subarray(start, end), crc)
      at = end
      yield 1 + (end - start) / CRC32_BYTES_PER_COST
    }
    return isPayloadFoot(this.#bytes, this.#bytes.length, crc) ? null : ERR_PAYLOAD
  }

  *read(change: Change, visit: PartVisitor): Steps<string | null> {
    const cursor = new RecordCursor()
    for (let at = 0, count = 0; at < this.#end;) {
      const verdict = readFrame(this.#bytes, at, this.#end)
      if (verdict.kind !== 'ok') return ERR_PAYLOAD
      for (cursor.openFrame(this.#bytes, verdict.frame); cursor.next();) {
        if (cursor.keyLen !== 0 || cursor.bucket !== 0) return ERR_PAYLOAD
        change.readPart(cursor)
        visit(change)
        if (++count % RECORDS_PER_STEP === 0) yield RECORDS_PER_STEP
      }
      if (cursor.fault !== null) return ERR_PAYLOAD
      at = verdict.frame.end
    }
    return null
  }
}
