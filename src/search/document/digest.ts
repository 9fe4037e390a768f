/**
 * A digest of a document's indexed values, so that a change of its other fields costs no indexing. It is two hashes
 * with the node's secret seed, which a writer cannot make collide on purpose.
 */
import {SCANNED_BYTES, type Meter, type Work} from '../../json/meter.ts'
import type {FieldValues} from './extract.ts'

const PIECE_BYTES = 16 * 1024
const VALUE_COST = 0.05

/** 52 bits that change when any value does. */
export function* digestOfValues(all: FieldValues, seed: number, meter: Meter): Work<number> {
  const digest = new Digest(seed)
  for (const values of all) {
    digest.add(values?.length ?? -1)
    for (const text of values ?? []) {
      digest.add(text.length)
      for (let from = 0, to = -1; to < text.length; from = to) {
        digest.addText(text, from, (to = Math.min(text.length, from + PIECE_BYTES)))
        if (meter.spend(VALUE_COST + (to - from) / SCANNED_BYTES)) yield meter.take()
      }
    }
  }
  return (digest.high >>> 12) * 2 ** 32 + (digest.low >>> 0)
}

class Digest {
  low: number
  high: number

  constructor(seed: number) {
    this.low = seed | 0
    this.high = Math.imul(~seed, 0x27d4eb2f)
  }

  add(word: number): void {
    const low = Math.imul(this.low ^ word, 0x9e3779b1)
    const high = Math.imul((this.high + (low ^ (low >>> 16))) | 0, 0x85ebca6b)
    this.high = high ^ (high >>> 13)
    this.low = (Math.imul(low ^ (low >>> 15), 0xc2b2ae35) + this.high) | 0
  }

  addText(text: string, from: number, to: number): void {
    let at = from
    for (; at + 4 <= to; at += 4) {
      const half = text.charCodeAt(at) | (text.charCodeAt(at + 1) << 8)
      this.add(half | (text.charCodeAt(at + 2) << 16) | (text.charCodeAt(at + 3) << 24))
    }
    for (; at < to; at++) this.add(text.charCodeAt(at))
  }
}
