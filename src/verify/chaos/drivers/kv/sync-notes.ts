/**
 * Records how much of each file is certainly on disk. A node that the tester started notes it at every sync
 * (preload.ts). The tester reads the notes after the node is dead, because a killed process also leaves the data that a
 * power cut would lose (power-loss.ts).
 *
 * Each thread has its own notes file, with one slot for each inode: the inode, its synced bytes and the time. A slot is
 * written in one call, so a kill leaves either the old slot or the new one.
 */
import fs, {constants, existsSync, openSync, readFileSync, writeFileSync} from 'node:fs'

/** Taken before preload.ts replaces it, because the notes must be written while the disk is full too. */
const {writeSync} = fs

const SLOT_BYTES = 24

/** Bytes that are durable, by inode. */
export type Synced = ReadonlyMap<bigint, bigint>

/**
 * Writes the notes of one thread, continuing any existing notes. The file stays open for the life of the thread.
 * Errors: those of the disk.
 */
export class SyncNotes {
  readonly #fd: number
  readonly #slots = new Map<bigint, number>()

  constructor(path: string) {
    this.#fd = openSync(path, constants.O_RDWR | constants.O_CREAT, 0o600)
    for (const inode of readSynced(path).keys()) this.#slots.set(inode, this.#slots.size)
  }

  /** Overwrites the inode's slot. That is safe because kv runs only one sync of a file at a time. */
  note(inode: bigint, bytes: bigint): void {
    const slot = this.#slots.get(inode) ?? this.#slots.size
    this.#slots.set(inode, slot)
    writeSync(this.#fd, encode(inode, bytes), 0, SLOT_BYTES, slot * SLOT_BYTES)
  }
}

/** Merges the notes of a dead process's threads. For each inode, the latest note wins. Missing files are skipped. */
export function readSynced(...paths: readonly string[]): Synced {
  const bytes = Buffer.concat(paths.filter((path) => existsSync(path)).map((path) => readFileSync(path)))
  const synced = new Map<bigint, bigint>()
  const times = new Map<bigint, bigint>()
  for (let at = 0; at + SLOT_BYTES <= bytes.length; at += SLOT_BYTES) {
    const [inode, size, time] = [0, 8, 16].map((offset) => bytes.readBigUInt64LE(at + offset)) as [
      bigint,
      bigint,
      bigint,
    ]
    if (time < (times.get(inode) ?? 0n)) continue
    synced.set(inode, size)
    times.set(inode, time)
  }
  return synced
}

/** Writes the notes with which the next process starts. */
export function writeSynced(path: string, synced: Synced): void {
  writeFileSync(path, Buffer.concat([...synced].map(([inode, bytes]) => encode(inode, bytes))))
}

function encode(inode: bigint, bytes: bigint): Buffer {
  const slot = Buffer.alloc(SLOT_BYTES)
  slot.writeBigUInt64LE(inode)
  slot.writeBigUInt64LE(bytes, 8)
  slot.writeBigUInt64LE(process.hrtime.bigint(), 16)
  return slot
}
