/** RDB files and payloads that tests put together by hand, and a reading of them into an engine. */
import {readFileSync} from 'node:fs'
import {Crc64} from '../../src/rdb/crc64.ts'
import {RdbInput} from '../../src/rdb/input.ts'
import {footOf} from '../../src/rdb/payload.ts'
import {RdbFileReader} from '../../src/rdb/read-file.ts'
import {KeyReader} from '../../src/redis-files/key-reader.ts'
import {KeyspaceSink} from '../../src/redis-files/keyspace-sink.ts'
import {START_MS, type TestEngine} from '../core/support.ts'
import type {Findings} from '../../src/redis-files/findings.ts'

export type Piece = number | string | Buffer | readonly Piece[]

/** What the servers in their names have saved after the commands of record.ts. */
export const RECORDED = ['redis-7.0', 'redis-8.8', 'valkey-9.1'] as const

export function recordedPath(name: (typeof RECORDED)[number]): string {
  return new URL(`./${name}.rdb`, import.meta.url).pathname
}

export function recorded(name: (typeof RECORDED)[number]): Buffer {
  return readFileSync(recordedPath(name))
}

/** A number is a byte, and text is Latin-1. */
export function bytesOf(...pieces: Piece[]): Buffer {
  const one = (piece: Piece): Buffer => {
    if (typeof piece === 'number') return Buffer.of(piece)
    return typeof piece === 'string' ? Buffer.from(piece, 'latin1') : Buffer.isBuffer(piece) ? piece : bytesOf(...piece)
  }
  return Buffer.concat(pieces.map(one))
}

export function littleEndian(value: number, bytes: number): Buffer {
  const all = Buffer.alloc(8)
  all.writeBigInt64LE(BigInt(value))
  return all.subarray(0, bytes)
}

/** A string with a length of 32 bits. */
export function text(...pieces: Piece[]): Buffer {
  const bytes = bytesOf(...pieces)
  return bytesOf(0x80, littleEndian(bytes.length, 4).reverse(), bytes)
}

export function fileOf(magic: string, ...pieces: Piece[]): Buffer {
  const bytes = bytesOf(magic, pieces, 255)
  return bytesOf(bytes, new Crc64().add(bytes).digest())
}

export function payloadOf(version: number, ...pieces: Piece[]): Buffer {
  const bytes = bytesOf(pieces)
  return bytesOf(bytes, footOf(version, new Crc64().add(bytes)))
}

/** Through a window, as a file is read. Throws an RdbError. */
export function readInto({engine}: TestEngine, file: Buffer, checks = true): Findings {
  const reader = new KeyReader({isOfCluster: false, expiredAt: START_MS}, new KeyspaceSink(engine.effects))
  const read = (into: Buffer, off: number, length: number, at: number): void =>
    void file.copy(into, off, at, at + length)
  Array.from(new RdbFileReader(new RdbInput({size: file.length, read}, checks), reader).read())
  return reader.findings
}
