/**
 * Encodes the fields of an entry: the number of strings, then each string with its length. A field's value follows its
 * name.
 */
import {copyBytes} from '../../../../base/bytes.ts'
import {readSize, sizeBytes, writeSize} from './size.ts'
import type {Change} from '../../../../record/codec.ts'
import type {ReplyWriter} from '../../../../resp/reply-writer.ts'
import type {Request} from '../../../../resp/request.ts'

const SMALL_BYTES = 4096
const small = Buffer.alloc(SMALL_BYTES)
const smallView = new DataView(small.buffer)

/** Encodes the request's arguments from index `first` on as the change's value, which is valid until the next call. */
export function setFields(change: Change, {buf, off, len, argc}: Request, first: number): void {
  const count = argc - first
  let size = sizeBytes(count)
  for (let i = first; i < argc; i++) size += sizeBytes(len[i]!) + len[i]!
  const value = size <= SMALL_BYTES ? small : Buffer.allocUnsafeSlow(size)
  const view = value === small ? smallView : new DataView(value.buffer)
  let at = writeSize(value, 0, count)
  for (let i = first; i < argc; i++) {
    at = writeSize(value, at, len[i]!)
    copyBytes(value, view, at, buf, off[i]!, len[i]!)
    at += len[i]!
  }
  change.setValue(value, 0, size)
}

/** Encodes an entry's alternating field names and values as a part's value. */
export function fieldsValue(strings: readonly Buffer[]): Buffer {
  const size = strings.reduce((sum, {length}) => sum + sizeBytes(length) + length, sizeBytes(strings.length))
  const value = Buffer.allocUnsafe(size)
  let at = writeSize(value, 0, strings.length)
  for (const one of strings) {
    at = writeSize(value, at, one.length)
    at += one.copy(value, at)
  }
  return value
}

/** Replies with the field names and values of the entry whose encoded value begins at `from`. */
export function replyFields(out: ReplyWriter, bytes: Buffer, from: number, view: DataView): void {
  const count = readSize(bytes, from)
  let at = from + sizeBytes(count)
  out.array(count)
  for (let i = 0; i < count; i++) {
    const length = readSize(bytes, at)
    at += sizeBytes(length)
    out.bulk(bytes, at, length, view)
    at += length
  }
}

/** Visits each field name and value of the entry whose encoded value begins at `from`. */
export function eachField(bytes: Buffer, from: number, visit: (off: number, length: number) => void): void {
  const count = readSize(bytes, from)
  let at = from + sizeBytes(count)
  for (let i = 0; i < count; i++) {
    const length = readSize(bytes, at)
    at += sizeBytes(length)
    visit(at, length)
    at += length
  }
}

/** True if the bytes are a well-formed entry value. RESTORE can supply arbitrary bytes. */
export function areFields(bytes: Buffer, from: number, length: number): boolean {
  const end = from + length
  let at = from
  let left = 1
  for (let isCount = true; left > 0; left--) {
    if (at >= end || at + sizeBytes(bytes[at]!) > end) return false
    const size = readSize(bytes, at)
    at += sizeBytes(size)
    if (isCount) {
      if (size % 2 === 1 || size > end - at) return false
      left = size + 1
      isCount = false
    } else at += size
  }
  return at === end
}
