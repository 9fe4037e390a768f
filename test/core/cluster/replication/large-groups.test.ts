/**
 * A replica stages a large group, accepts it as a whole and applies it in steps. test/verify/sim/large-groups.test.ts
 * has it in clusters.
 */
import {expect, test} from 'vitest'
import {keyBucket} from '../../../../src/base/crc16.ts'
import {BUCKET_COUNT} from '../../../../src/constants.ts'
import {canonicalSnapshot} from '../../../../src/core/storage/keyspace/canonical.ts'
import {BucketSnapshot} from '../../../../src/core/storage/keyspace/bucket-snapshot.ts'
import {MESSAGE_RECORDS, REFUSED_GAP, REFUSED_STALE} from '../../../../src/core/cluster/peer/message.ts'
import {Journal} from '../../../../src/core/cluster/replication/journal.ts'
import {JournalContent} from '../../../../src/core/cluster/replication/journal-content.ts'
import {Replica} from '../../../../src/core/cluster/replication/replica.ts'
import {ReplicaSets} from '../../../../src/core/cluster/replication/replica-sets.ts'
import {RecordWriter} from '../../../../src/record/codec.ts'
import {LOG_SNAPSHOT_END, LOG_RECORDS, type LogEntry} from '../../../../src/record/log-entry.ts'
import {TestEngine, type Argument} from '../../support.ts'

const BUCKET = keyBucket(Buffer.from('a'), 0, 1)
const [EPOCH, SLOT] = [1, 1]
const PART_BYTES = 1_000
const FIELDS = Array.from({length: 500}, (_, i) => [`field${i}`, i]).flat()
const VALUE = Buffer.from(Array.from({length: 5_000}, (_, i) => i).join())

const contentOf = ({engine}: TestEngine): string => canonicalSnapshot(engine.keyspace, BUCKET).toString('latin1')

class Pair {
  readonly master = new TestEngine()
  readonly copy = new TestEngine()
  readonly replica = new Replica(this.copy.engine.effects, {parking: this.copy.engine.parking, fenced: () => undefined})
  readonly #writer = new RecordWriter()

  constructor() {
    this.master.engine.effects.epoch[BUCKET] = EPOCH
    this.master.engine.effects.listen(BUCKET, this.#writer)
    this.copy.engine.keyspace.longValueBytes = PART_BYTES
    this.replica.syncBegin(SLOT, {bucket: BUCKET, epoch: EPOCH, positionEpoch: EPOCH, seq: 0, index: 0})
    this.replica.syncEnd(SLOT, {bucket: BUCKET, epoch: EPOCH})
  }

  recordsOf(...args: Argument[]): Buffer {
    this.master.run(...args)
    return Buffer.from(this.#writer.frame())
  }

  /** Returns the refusals. */
  sendParts(body: Buffer, from = 0, to = body.length): number[] {
    const head = {bucket: BUCKET, epoch: EPOCH, type: MESSAGE_RECORDS, totalBytes: body.length}
    const codes: number[] = []
    for (let offset = from; offset < to; offset += PART_BYTES)
      codes.push(this.replica.part(SLOT, {...head, offset, bytes: body.subarray(offset, offset + PART_BYTES)}))
    return codes.filter((code) => code !== 0)
  }

  /** Returns the steps that it took. */
  finish(): number {
    let steps = 1
    while (this.replica.work(1)) steps++
    return steps
  }
}

test.each([
  ['a hash', ['HSET', 'a', ...FIELDS]],
  ['a string with an expiry', ['SET', 'a', VALUE, 'EX', 100]],
])('%s is accepted with its last part and applied in steps, before later records', (_, command) => {
  const pair = new Pair()
  const {replica, master, copy} = pair
  expect(pair.sendParts(pair.recordsOf(...command))).toEqual([])
  expect(replica.records(SLOT, pair.recordsOf('PEXPIRE', 'a', 5_000))).toEqual([])
  const position = {bucket: BUCKET, epoch: EPOCH + 1, positionEpoch: EPOCH, seq: master.engine.effects.seq[BUCKET]!}
  expect([replica.isApplying(BUCKET), replica.agree(SLOT + 1, position)]).toEqual([true, true])
  expect(pair.finish()).toBeGreaterThan(3)
  expect(contentOf(copy)).toBe(contentOf(master))
  expect(replica.position(BUCKET, EPOCH + 1)).toEqual({...position, positionEpoch: EPOCH + 1})
})

test('later records alone are enough to work the queue off', () => {
  const pair = new Pair()
  pair.sendParts(pair.recordsOf('HSET', 'a', ...FIELDS))
  for (let i = 0; i < FIELDS.length; i++) pair.replica.records(SLOT, pair.recordsOf('HINCRBY', 'a', 'field499', 1))
  expect(pair.replica.isApplying(BUCKET)).toBe(false)
  expect(contentOf(pair.copy)).toBe(contentOf(pair.master))
})

test('a new epoch discards the parts, and the rest is refused', () => {
  const pair = new Pair()
  const body = pair.recordsOf('HSET', 'a', ...FIELDS)
  pair.sendParts(body, 0, 3 * PART_BYTES)
  pair.replica.learn(BUCKET, EPOCH + 1, SLOT + 1)
  expect(pair.replica.staging.count).toBe(0)
  expect(pair.sendParts(body, 3 * PART_BYTES)).toEqual([REFUSED_STALE])
  expect(pair.replica.position(BUCKET, EPOCH).seq).toBe(0)
})

test('a group that lacks a part, or does not follow, is refused as a gap', () => {
  const [cut, late] = [new Pair(), new Pair()]
  expect(cut.sendParts(cut.recordsOf('HSET', 'a', ...FIELDS), PART_BYTES)).toEqual([REFUSED_GAP])
  late.recordsOf('SET', '{a}lost', 1)
  expect(late.sendParts(late.recordsOf('HSET', 'a', ...FIELDS))).toEqual([REFUSED_GAP])
  for (const {replica} of [cut, late]) expect(replica.isApplying(BUCKET)).toBe(false)
})

test('a replica that is dropped midway frees what it has built', () => {
  const pair = new Pair()
  const {memory} = pair.copy.engine.keyspace
  const {usedBytes} = memory
  pair.sendParts(pair.recordsOf('SET', 'a', VALUE, 'EX', 100))
  pair.replica.work(1)
  expect(memory.usedBytes).toBeGreaterThan(usedBytes)
  pair.replica.drop(BUCKET, 1)
  expect([memory.usedBytes, pair.replica.hasWork]).toEqual([usedBytes, false])
})

test('a snapshot writes nothing before the group is applied', () => {
  const pair = new Pair()
  const writer = new RecordWriter()
  const snapshot = new BucketSnapshot(pair.copy.engine.effects, BUCKET, writer)
  pair.sendParts(pair.recordsOf('HSET', 'a', ...FIELDS))
  while (pair.replica.isApplying(BUCKET)) expect([snapshot.step(10), writer.recordCount]).toEqual([0, 0])
  while (snapshot.step(10) <= 0);
  expect(writer.recordCount).toBe(FIELDS.length / 2)
})

class Logged {
  readonly subject = new TestEngine()
  readonly entries: LogEntry[] = []
  readonly sets = new ReplicaSets(this.subject.engine.effects, () => null)
  readonly journal: Journal

  constructor(buckets = [BUCKET]) {
    const sink = {
      append: (kind: number, body: Buffer) => this.entries.push({kind, body: Buffer.from(body)}),
      hurry: () => undefined,
    }
    this.journal = this.sets.journal = new Journal(this.subject.engine.effects, sink, [], {
      flushChanges: () => this.sets.flush(),
      onFull: () => undefined,
    })
    this.journal.follow('everysec', new Uint8Array(BUCKET_COUNT))
    this.sets.largeBytes = this.subject.engine.keyspace.longValueBytes = PART_BYTES
    for (const bucket of buckets) {
      this.journal.hold(bucket)
      this.sets.assign(bucket, [], [])
    }
    this.journal.flush()
  }

  /** What a restart would load. */
  get content(): string {
    this.sets.flush()
    while (this.journal.work(100));
    this.journal.flush()
    const loaded = new TestEngine()
    const content = new JournalContent(loaded.engine.effects)
    for (const {kind, body} of this.entries) expect(content.take(kind, body)).toBeNull()
    expect(content.end()).toContain(BUCKET)
    return contentOf(loaded)
  }
}

test('a group that is too large for an entry of the log becomes a snapshot', () => {
  const log = new Logged()
  log.sets.entryBytesMax = 5 * PART_BYTES
  log.subject.run('SET', '{a}before', 1)
  log.subject.run('HSET', 'a', ...FIELDS)
  log.subject.run('HDEL', 'a', 'field1')
  expect(log.content).toBe(contentOf(log.subject))
  const records = log.entries.filter(({kind}) => kind === LOG_RECORDS)
  expect(Math.max(...records.map(({body}) => body.length))).toBeLessThan(log.sets.entryBytesMax)
})

test('a snapshot of a large value that keeps changing ends, with the last value', () => {
  const log = new Logged()
  log.subject.run('SET', 'a', VALUE)
  log.sets.flush()
  log.journal.rewrite(BUCKET, 1)
  let steps = 0
  while (log.journal.work(1)) log.subject.run('SETRANGE', 'a', 0, ++steps)
  expect(steps).toBeGreaterThan(2)
  expect(log.content).toBe(contentOf(log.subject))
  expect(log.subject.engine.effects.watches.isActive).toBe(false)
})

test('a bucket in a long change delays no other snapshot', () => {
  const log = new Logged([0, BUCKET])
  const ends = (): number => log.entries.filter(({kind}) => kind === LOG_SNAPSHOT_END).length
  const before = ends()
  log.subject.engine.effects.beginLong(0)
  for (const bucket of [0, BUCKET]) {
    log.journal.renew([bucket])
    expect(log.journal.work(100)).toBe(false)
  }
  log.journal.flush()
  expect(ends()).toBe(before + 1)
  log.subject.engine.effects.endLong(0)
  expect(log.journal.hasWork).toBe(true)
})
