/**
 * Folders with data logs, kept as one small file. Its content is a line of JSON with each file's path and size,
 * followed by their bytes.
 *
 * A log has a block for each bucket, and CRCs do not compress. So in a bundle, a block's offset and CRCs are XORed with
 * the values that they should have, which leaves zeros. Unpacking restores the recorded bytes exactly.
 */
import {mkdirSync, readdirSync, readFileSync, statSync, writeFileSync} from 'node:fs'
import {dirname, join} from 'node:path'
import {constants, crc32, zstdCompressSync, zstdDecompressSync} from 'node:zlib'

/** The offsets in the head of a block (src/datalog/segment/segment-format.ts). */
const AT = {length: 12, previous: 20, offset: 24, headCrc: 36, crc: 40, body: 44} as const
const PARAMS = {
  [constants.ZSTD_c_compressionLevel]: 16,
  [constants.ZSTD_c_windowLog]: 27,
  [constants.ZSTD_c_enableLongDistanceMatching]: 1,
}

export function packBinary(folder: string, file: string): void {
  const paths = readdirSync(folder, {recursive: true, encoding: 'utf8'})
  const files = paths
    .filter((path) => statSync(join(folder, path)).isFile())
    .sort()
    .map((path) => ({path, bytes: toggleMask(path, readFileSync(join(folder, path)), false)}))
  const index = Buffer.from(`${JSON.stringify(files.map(({path, bytes}) => [path, bytes.length]))}\n`)
  writeFileSync(file, zstdCompressSync(Buffer.concat([index, ...files.map(({bytes}) => bytes)]), {params: PARAMS}))
}

/** Unpacks the files in the folder `name` of the bundle, to the same path below `folder`. */
export function unpackBinary(file: string, name: string, folder: string): void {
  const bytes = zstdDecompressSync(readFileSync(file))
  let off = bytes.indexOf('\n') + 1
  for (const [path, size] of JSON.parse(bytes.toString('utf8', 0, off)) as [string, number][]) {
    const content = bytes.subarray(off, (off += size))
    if (!path.startsWith(`${name}/`)) continue
    mkdirSync(dirname(join(folder, path)), {recursive: true})
    writeFileSync(join(folder, path), toggleMask(path, content, true))
  }
}

/** Masks or unmasks the blocks of a segment. Other files stay as they are. */
function toggleMask(path: string, given: Buffer, isMasked: boolean): Buffer {
  if (!path.endsWith('.kvlog')) return given
  const result = Buffer.from(given)
  const plain = isMasked ? result : given
  const toggle = (at: number, value: number): number => result.writeInt32LE(given.readInt32LE(at) ^ value, at)
  for (let off = 0, previous = 0; off + AT.body <= given.length;) {
    const end = off + AT.body + given.readUInt32LE(off + AT.length)
    toggle(off + AT.previous, previous)
    toggle(off + AT.offset, off)
    const headCrc = crc32(plain.subarray(off, off + AT.headCrc))
    toggle(off + AT.headCrc, headCrc)
    previous = crc32(plain.subarray(off + AT.body, end), headCrc)
    toggle(off + AT.crc, previous)
    off = end
  }
  return result
}
