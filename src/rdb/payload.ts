/** The footer of a DUMP or FUNCTION DUMP payload: the RDB version, and the CRC-64 of everything before it. */
import {SCRIPT_BYTES_MAX} from '../constants.ts'
import {Crc64} from './crc64.ts'
import {CRC_BYTES, OPCODE_FUNCTION, VERSION_PORTABLE, VERSION_REDIS_TEMPLATES, damaged} from './format.ts'
import {RdbInput} from './input.ts'
import {RdbOutput} from './output.ts'
import {STEP_BYTES} from './value-sink.ts'

const VERSION_BYTES = 2
export const FOOT_BYTES = VERSION_BYTES + CRC_BYTES

/** `crc` must already cover the bytes before the footer. */
export function footOf(version: number, crc: Crc64): Buffer {
  const bytes = Buffer.allocUnsafe(VERSION_BYTES)
  bytes.writeUInt16LE(version)
  return Buffer.concat([bytes, crc.add(bytes).digest()])
}

/**
 * Yields the number of bytes that each step has checked. Returns the payload's version; 0 if the checksum is wrong.
 */
export function* checkFoot(payload: Buffer): Generator<number, number, void> {
  const end = payload.length - FOOT_BYTES
  const version = end < 0 ? 0 : payload.readUInt16LE(end)
  if (version === 0) return 0
  const crc = new Crc64()
  for (let at = 0; at < end; at += STEP_BYTES) {
    crc.add(payload, at, Math.min(end, at + STEP_BYTES))
    yield Math.min(end - at, STEP_BYTES)
  }
  // From 8.10 on, Redis sends its replicas payloads with zeros for a checksum.
  const hasNone = version >= VERSION_REDIS_TEMPLATES && payload.subarray(-CRC_BYTES).every((byte) => byte === 0)
  return hasNone || footOf(version, crc).equals(payload.subarray(end)) ? version : 0
}

export function librariesPayload(sources: readonly Buffer[]): Buffer {
  const out = new RdbOutput()
  for (const source of sources) {
    out.byte(OPCODE_FUNCTION)
    out.string(source)
  }
  const body = out.take()
  return Buffer.concat([body, footOf(VERSION_PORTABLE, new Crc64().add(body))])
}

/**
 * The library sources in a FUNCTION DUMP payload, or null if its footer is wrong. Throws an RdbError on bad bytes, or
 * if the sources together exceed `bytesMax`.
 */
export function librariesIn(payload: Buffer, bytesMax: number): Buffer[] | null {
  const check = checkFoot(payload)
  let step = check.next()
  while (!step.done) step = check.next()
  if (step.value === 0) return null
  const input = new RdbInput(payload.subarray(0, -FOOT_BYTES))
  const sources: Buffer[] = []
  for (let left = bytesMax; input.position < input.size; left -= input.value.len) {
    if (input.byte() !== OPCODE_FUNCTION) damaged('given type is not a function')
    sources.push(input.string(input.value, Math.min(left, SCRIPT_BYTES_MAX)).copy())
  }
  return sources
}
