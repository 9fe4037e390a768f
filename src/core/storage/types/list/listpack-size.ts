/** Whether Redis would keep a list as a listpack, for OBJECT ENCODING. */
import type {ListCursor} from './list-cursor.ts'

/** The byte limits for the `list-max-listpack-size` values -1 to -5. */
const BYTES_OF_SIZE = [4096, 8192, 16_384, 32_768, 65_536]
/** A `list-max-listpack-size` of 0 or more limits the number of elements. This byte limit then applies as well. */
const COUNTED_BYTES_MAX = 8192
/** The minimum overhead of a listpack, and of each element in it, in bytes. */
const LISTPACK_BYTES = 7
const ELEMENT_BYTES = 2

/** True if the elements from the cursor on fit a listpack of this size. */
export function fitsListpack(cursor: ListCursor, size: number): boolean {
  let elements = size < 0 ? Infinity : Math.max(size, 1)
  let bytes = size < 0 ? BYTES_OF_SIZE[Math.min(-size, BYTES_OF_SIZE.length) - 1]! : COUNTED_BYTES_MAX
  do {
    bytes -= cursor.at.valueLen + ELEMENT_BYTES
    if (--elements < 0 || bytes < LISTPACK_BYTES) return false
  } while (cursor.forward())
  return true
}
