/**
 * The loose message MEMORY, little-endian. A later version may append fields.
 *
 *   serial u32, flags u8, revision f64, limitBytes f64, usedBytes f64, heldCount u16, refusedCount u16
 *   heldCount lines of bucket u16, size u16        the size on a logarithmic scale, exact to 0.03 %
 *   refusedCount lines of bucket u16
 */
import {viewOf} from '../../../base/bytes.ts'
import {BUCKET_COUNT} from '../../../constants.ts'
import {noneHeld, NOT_HELD, type NodeMemory} from '../planner/memory-budget.ts'

export interface MemoryReport extends NodeMemory {
  /** Rises with each report of a process, because loose messages may overtake each other. */
  readonly serial: number
}

const HEAD_BYTES = 33
const FLAGS = ['isSteady', 'isCache', 'hasLog', 'isOverdue'] as const
const STEPS_PER_DOUBLING = 1_400

export function encodeReport(report: MemoryReport): Buffer {
  const {held, refused} = report
  let heldCount = 0
  for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) if (held[bucket] !== NOT_HELD) heldCount++
  const body = Buffer.allocUnsafe(HEAD_BYTES + 4 * heldCount + 2 * refused.size)
  let at = body.writeUInt32LE(report.serial)
  body[at++] = FLAGS.reduce((bits, name, i) => bits | (Number(report[name]) << i), 0)
  for (const number of [report.revision, report.limitBytes, report.usedBytes]) at = body.writeDoubleLE(number, at)
  for (const count of [heldCount, refused.size]) at = body.writeUInt16LE(count, at)
  const view = viewOf(body)
  for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) {
    const bytes = held[bucket]!
    if (bytes === NOT_HELD) continue
    view.setUint16(at, bucket, true)
    view.setUint16(at + 2, Math.min(0xffff, Math.round(Math.log2(1 + bytes) * STEPS_PER_DOUBLING)), true)
    at += 4
  }
  for (const bucket of refused) at = body.writeUInt16LE(bucket, at)
  return body
}

/** Returns null if the body is not a valid report. */
export function decodeReport(body: Buffer): MemoryReport | null {
  if (body.length < HEAD_BYTES) return null
  const heldEnd = HEAD_BYTES + 4 * body.readUInt16LE(29)
  const end = heldEnd + 2 * body.readUInt16LE(31)
  const [revision, limitBytes, usedBytes] = [body.readDoubleLE(5), body.readDoubleLE(13), body.readDoubleLE(21)]
  if (body.length < end || ![revision, limitBytes, usedBytes].every((number) => number >= 0)) return null
  const held = noneHeld()
  const refused = new Set<number>()
  const view = viewOf(body)
  for (let at = HEAD_BYTES; at < heldEnd; at += 4)
    held[view.getUint16(at, true) % BUCKET_COUNT] = Math.expm1(
      (view.getUint16(at + 2, true) * Math.LN2) / STEPS_PER_DOUBLING,
    )
  for (let at = heldEnd; at < end; at += 2) refused.add(body.readUInt16LE(at))
  const has = (name: (typeof FLAGS)[number]): boolean => (body[4]! & (1 << FLAGS.indexOf(name))) !== 0
  const flags = {isSteady: has('isSteady'), isCache: has('isCache'), hasLog: has('hasLog'), isOverdue: has('isOverdue')}
  return {serial: body.readUInt32LE(0), revision, limitBytes, usedBytes, ...flags, held, refused}
}
