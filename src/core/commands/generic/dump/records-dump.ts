/** Dumps a value in kv's own form (record/payload.ts), for MOVE and COPY between nodes. */
import {Change, NO_EXPIRY, RecordWriter} from '../../../../record/codec.ts'
import {isLarge} from '../../../storage/keyspace/node.ts'
import {payloadCrc, payloadFoot} from '../../../../record/payload.ts'
import {GeneratorJob} from '../../../execution/running/generator-job.ts'
import {LockedKey} from '../../../execution/running/locked-key.ts'
import {costOfPart, walkParts} from '../../shared/walk-parts.ts'
import type {Context} from '../../../execution/context.ts'
import type {JobContext, ReplyHead, Steps} from '../../../execution/running/generator-job.ts'
import type {Job} from '../../../execution/waiting/parking.ts'
import type {PartVisitor} from '../../../storage/types/type.ts'

const CRLF = Buffer.from('\r\n')
/**
 * Frames are taken from the writer when they reach this size. So they end at the same records, however the job is
 * divided into steps.
 */
const FRAMES_BYTES = 64 * 1024

/** A job that dumps the key in argument 1. */
export function recordsDumpJob(c: Context): Job {
  const [key, now] = [new LockedKey(c, 1), c.expiredAt]
  return new GeneratorJob(c, {isReadOnly: true}, (job) => dumpRecords(job, key, now))
}

function* dumpRecords(job: JobContext, key: LockedKey, now: number): Steps<ReplyHead> {
  const {effects} = key
  const node = key.find()
  const type = effects.keyspace.types.of(node)
  const writer = new RecordWriter()
  // The records have no key and no time, so equal values give equal payloads on any node.
  const change = new Change()
  change.epoch = change.seq = change.time = 0
  let [crc, bytes] = [0, 0]
  const takeFrames = (): void => {
    const frames = Buffer.from(writer.frame())
    if (frames.length === 0) return
    crc = payloadCrc(frames, crc)
    bytes += frames.length
    job.long.add(frames)
  }
  const write: PartVisitor = (part) => {
    job.spend(costOfPart(part))
    // The key's expiry is not part of the payload.
    if (type.parts === null) part.at = NO_EXPIRY
    if (part.at <= now) return
    writer.write(part)
    if (writer.pendingBytes >= FRAMES_BYTES) takeFrames()
  }
  if (isLarge(effects.keyspace.memory, node)) yield* walkParts(job, type.parts!, key, change, write)
  else type.each(node, change, write)
  takeFrames()
  if (bytes === 0) {
    // All of its parts have expired.
    type.parts!.expireAll(effects, key.change.bucket, key.find())
    return (out) => out.null()
  }
  const foot = payloadFoot(crc)
  job.out.raw(foot)
  job.out.raw(CRLF)
  return (out) => out.raw(Buffer.from(`$${bytes + foot.length}\r\n`))
}
