/**
 * A checksum by which two servers' documents are compared. Redis moves an object's last member into the place of a
 * deleted one, so the order of members does not count. Redis may also read a double's last digit differently.
 */
import {crc32} from 'node:zlib'
import {JsonText, type JsonNode} from './json-text.ts'
import {numberAt} from './values.ts'
import type {Meter, Work} from '../meter.ts'

const DOUBLE_DIGITS = 12

export function* digestOfDocument(compact: Buffer, meter: Meter): Work<number> {
  const text = yield* JsonText.of(compact, meter)
  return yield* digestOf(text, text.root, 0)
}

function* digestOf(text: JsonText, node: JsonNode, seed: number): Work<number> {
  if (node.kind === 'number') {
    const value = numberAt(text, node)
    return mix(
      typeof value === 'bigint' || Number.isSafeInteger(value) ? `${value}` : value.toPrecision(DOUBLE_DIGITS),
      seed,
    )
  }
  if (!text.hasChildren(node)) return mix(yield* text.read(node.start, node.end), seed)
  let sum = 0
  let place = 0
  for (const child of text.children(node)) {
    sum = (sum + (yield* digestOf(text, child, mix(text.nameOf(child) || `${place++}`, seed)))) >>> 0
    if (text.meter.spend(1)) yield text.meter.take()
  }
  return sum
}

/** A CRC alone is linear, so values that change places could give the same sum. */
function mix(bytes: Buffer | string, seed: number): number {
  const hash = Math.imul(crc32(bytes, seed), 0x9e3779b1)
  return (hash ^ (hash >>> 15)) >>> 0
}
