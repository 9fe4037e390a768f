/** Dumps a value in Redis' form, in steps. */
import {Crc64} from '../../../../rdb/crc64.ts'
import {RdbOutput} from '../../../../rdb/output.ts'
import {footOf} from '../../../../rdb/payload.ts'
import {STEP_BYTES} from '../../../../rdb/value-sink.ts'
import {ValueWriter} from '../../../storage/types/rdb/value-writer.ts'
import {CRC64_BYTES_PER_COST} from './payloads.ts'
import type {Steps} from '../../../execution/running/generator-job.ts'
import type {LockedKey} from '../../../execution/running/locked-key.ts'

/**
 * Returns the payload of an existing key, in pieces of at most 64 KB. Null if all its fields have expired; the key is
 * then deleted.
 */
export function* dumpRdb(key: LockedKey, expiredAt: number): Steps<Buffer[] | null> {
  const {effects, change} = key
  const {keyspace} = effects
  const writer = new ValueWriter(keyspace, () => key.find(), {expiredAt, dialect: keyspace.types.hashes.dumpDialect})
  yield* writer.survey()
  if (writer.count === 0) {
    keyspace.types.of(key.find()).parts!.expireAll(effects, change.bucket, key.find())
    return null
  }
  const [out, crc] = [new RdbOutput(), new Crc64()]
  const pieces: Buffer[] = []
  out.byte(writer.type)
  for (const cost of writer.write(out)) {
    yield cost
    if (out.size >= STEP_BYTES) yield* seal(out, crc, pieces)
  }
  yield* seal(out, crc, pieces)
  pieces.push(footOf(writer.version, crc))
  return pieces
}

/** Moves what was written to `pieces`, and adds it to the checksum. */
function* seal(out: RdbOutput, crc: Crc64, pieces: Buffer[]): Steps {
  for (let rest = out.take(); rest.length > 0; rest = rest.subarray(STEP_BYTES)) {
    const piece = rest.subarray(0, STEP_BYTES)
    pieces.push(piece)
    crc.add(piece)
    yield piece.length / CRC64_BYTES_PER_COST
  }
}

export function bytesIn(pieces: readonly Buffer[]): number {
  return pieces.reduce((sum, {length}) => sum + length, 0)
}
