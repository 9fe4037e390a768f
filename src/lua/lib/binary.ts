/** Numbers as bytes of a string, the most significant first; for struct and cmsgpack. */

const scratch = new DataView(new ArrayBuffer(8))

function fromScratch(from: number, to: number): string {
  let bytes = ''
  for (let i = from; i < to; i++) bytes += String.fromCharCode(scratch.getUint8(i))
  return bytes
}

function toScratch(bytes: string, from: number, size: number): void {
  for (let i = 0; i < size; i++) scratch.setUint8(i, bytes.charCodeAt(from + i))
}

/** The low bytes of the integer; beyond eight they are zeros. */
export function packInteger(value: bigint, size: number): string {
  scratch.setBigUint64(0, value)
  return fromScratch(Math.max(0, 8 - size), 8).padStart(size, '\0')
}

export function packFloat(value: number, size: number): string {
  if (size === 4) scratch.setFloat32(0, value)
  else scratch.setFloat64(0, value)
  return fromScratch(0, size)
}

/** If `size` is above eight, only the last eight bytes count. */
export function unpackInteger(bytes: string, from: number, size: number, isSigned: boolean): number {
  if (size > 4) {
    const high = unpackInteger(bytes, from + Math.max(0, size - 8), Math.min(size, 8) - 4, isSigned)
    return high * 2 ** 32 + unpackInteger(bytes, from + size - 4, 4, false)
  }
  let value = 0
  for (let i = 0; i < size; i++) value = (value << 8) | bytes.charCodeAt(from + i)
  return isSigned ? (value << (32 - 8 * size)) >> (32 - 8 * size) : value >>> 0
}

export function unpackFloat(bytes: string, from: number, size: number): number {
  toScratch(bytes, from, size)
  return size === 4 ? scratch.getFloat32(0) : scratch.getFloat64(0)
}
