/** Encodes lengths and counts in streams: one byte if below 255, otherwise the byte 255 followed by a u32. */

const LONG = 255
const LONG_BYTES = 5

export function sizeBytes(size: number): number {
  return size < LONG ? 1 : LONG_BYTES
}

export function readSize(bytes: Buffer, at: number): number {
  const short = bytes[at]!
  return short < LONG ? short : bytes.readUInt32LE(at + 1)
}

/** Writes the size at `at`. Returns the offset after it. */
export function writeSize(bytes: Buffer, at: number, size: number): number {
  if (size < LONG) {
    bytes[at] = size
    return at + 1
  }
  bytes[at] = LONG
  return bytes.writeUInt32LE(size, at + 1)
}
