/**
 * Speed of the record codec: `node test/record/bench.ts`. Prints ns per record (best of several
 * rounds, CPU of one core) and the JavaScript heap that it cost; not a test, the figures stand in src/record/layout.ts.
 */
import {performance} from 'node:perf_hooks'
import {Change, NO_EXPIRY, readFrame, RecordCursor, RecordWriter} from '../../src/record/codec.ts'
import {OP_MAP_SET, OP_SET} from '../../src/record/op.ts'
import {RECORD_BATCH_BYTES_MAX} from '../../src/constants.ts'

const ROUNDS = 7
const RECORDS = 500_000
const source = Buffer.alloc(64 * 1024, 'kv')

interface Case {
  readonly name: string
  readonly run: () => number
}

/** The i-th of many changes of strings, as the engine fills it. */
function fill(change: Change, i: number, valueLen: number): Change {
  change.op = OP_SET
  change.bucket = i & 16383
  change.epoch = 3
  change.seq = 5e9 + i
  change.time = 1.8e12 + i
  change.setKey(source, i & 511, 16)
  change.setValue(source, i & 1023, valueLen)
  change.at = NO_EXPIRY
  return change
}

function fillField(change: Change, i: number): Change {
  fill(change, i, 64)
  change.op = OP_MAP_SET
  change.setPart(source, i & 255, 8)
  change.at = 1.9e12
  return change
}

function writeRecords(fillNext: (change: Change, i: number) => Change): () => number {
  const writer = new RecordWriter()
  const change = new Change()
  return () => {
    for (let i = 0; i < RECORDS; i++) {
      writer.write(fillNext(change, i))
      if (writer.pendingBytes > RECORD_BATCH_BYTES_MAX) writer.frame()
    }
    writer.frame()
    return RECORDS
  }
}

/** One frame for each record: what an unpipelined write pays. */
function writeFrames(): () => number {
  const writer = new RecordWriter()
  const change = new Change()
  return () => {
    for (let i = 0; i < RECORDS / 5; i++) {
      writer.write(fill(change, i, 64))
      writer.frame()
    }
    return RECORDS / 5
  }
}

function fullFrame(): Buffer {
  const writer = new RecordWriter()
  const change = fill(new Change(), 0, 64)
  while (writer.pendingBytes < RECORD_BATCH_BYTES_MAX - 200) writer.write(change)
  return Buffer.from(writer.frame())
}

function readRecords(hasCrc: boolean): () => number {
  const bytes = fullFrame()
  const cursor = new RecordCursor()
  const first = readFrame(bytes, 0, bytes.length)
  return () => {
    let records = 0
    let sum = 0
    for (let i = 0; i < RECORDS / 2400; i++) {
      const verdict = hasCrc ? readFrame(bytes, 0, bytes.length) : first
      if (verdict.kind !== 'ok') throw new Error('the frame must be good')
      cursor.openFrame(bytes, verdict.frame)
      while (cursor.next()) {
        sum += cursor.seq + cursor.valueOff
        records++
      }
    }
    if (sum === 0) throw new Error('the loop must not be dropped')
    return records
  }
}

const cases: readonly Case[] = [
  {name: 'encode SET 16 B key, 64 B value', run: writeRecords((change, i) => fill(change, i, 64))},
  {name: 'encode SET 16 B key, 1 KB value', run: writeRecords((change, i) => fill(change, i, 1024))},
  {name: 'encode MAP_SET 16/8/64 B, expiry', run: writeRecords(fillField)},
  {name: 'encode SET 64 B + frame of its own', run: writeFrames()},
  {name: 'decode SET 64 B (cursor only)', run: readRecords(false)},
  {name: 'decode SET 64 B (CRC + cursor)', run: readRecords(true)},
]

for (const {name, run} of cases) {
  run()
  let best = Infinity
  let heap = 0
  for (let round = 0; round < ROUNDS; round++) {
    const heapBefore = process.memoryUsage().heapUsed
    const start = performance.now()
    const records = run()
    best = Math.min(best, ((performance.now() - start) * 1e6) / records)
    heap = Math.max(heap, (process.memoryUsage().heapUsed - heapBefore) / records)
  }
  console.log(`${name.padEnd(36)} ${best.toFixed(1).padStart(8)} ns  ${Math.max(heap, 0).toFixed(2)} heap bytes`)
}
