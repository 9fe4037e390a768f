/**
 * One master and the attempts that reach it. test/verify/sim/scenarios/batches.scenario.ts has the cases that need a
 * cluster.
 */
import {expect, test, vi} from 'vitest'
import {tagBucket} from '../../../../src/base/database-tag.ts'
import {RECEIPT_MS, RECEIPT_REPLY_BYTES_MAX, RECEIPT_REPLY_MS} from '../../../../src/constants.ts'
import {BatchRunner} from '../../../../src/core/routing/master/batch-runner.ts'
import {DONE, ELSEWHERE} from '../../../../src/core/execution/context.ts'
import {ERR_SPENT, ERR_OUTCOME_UNKNOWN} from '../../../../src/protocol/kvbatch.ts'
import {Replay} from '../../../../src/core/storage/changes/replay.ts'
import {BucketSnapshot} from '../../../../src/core/storage/keyspace/bucket-snapshot.ts'
import {BatchHeader} from '../../../../src/protocol/batch-header.ts'
import {RecordCursor, RecordWriter, walkFrames, walkSealed} from '../../../../src/record/codec.ts'
import {runsOf} from '../../../../src/record/frames/frame-rows.ts'
import {withoutLargeReplies} from '../../../../src/datalog/writer/large-replies.ts'
import {OP_NAMES} from '../../../../src/record/op.ts'
import {Stage, type Client, type Plain} from '../../server-support.ts'
import {request} from '../../support.ts'
import type {Request} from '../../../../src/resp/request.ts'

const BUCKET = tagBucket(0)
const UNKNOWN = `-${ERR_OUTCOME_UNKNOWN}`
const SPLIT = 'split'
const HANDED_BACK = 'handed back'

type Options = Partial<Omit<BatchHeader, 'read' | 'write'>> & {readonly user?: string}

class Master extends Stage {
  readonly records = new RecordWriter()
  readonly receipts = this.engine.keyspace.receipts
  readonly #unfinished = new Map<string, BatchRunner>()

  constructor() {
    super()
    this.engine.effects.listen(BUCKET, this.records)
  }

  override connect(): Client {
    const client = super.connect()
    client.session.database = 0
    return client
  }

  /**
   * Over a new connection. Unless the options say otherwise, it is the first attempt of the first batch, and all
   * requests may write.
   */
  send(lines: readonly string[], {user = 'default', ...fields}: Options = {}): Client {
    const client = this.connect()
    const source = {
      wakeSoon: () => undefined,
      split: () => this.out.simple(SPLIT),
      run: (next: Request) => this.engine.execute(client.session, next, this.out),
      superseded: () => void (client.isClosed = true),
      invalidate: () => undefined,
    }
    const runner = new BatchRunner(this.engine, client.session, source, this.#unfinished)
    const end = (fields.first ?? 0) + lines.length
    const header = {session: 'session-1234', batch: 1, attempt: 1, bucket: BUCKET, end, writeEnd: end, ...fields}
    runner.begin(Object.assign(new BatchHeader(), header), user)
    for (const line of lines) {
      const verdict = runner.execute(request(...line.split(' ')), this.out)
      if (verdict === ELSEWHERE) this.out.simple(HANDED_BACK)
      if (verdict !== DONE) break
    }
    runner.close()
    client.take(this.out)
    return client
  }

  run(lines: readonly string[], options?: Options): Plain[] {
    return this.send(lines, options).replies()
  }

  /** The ops of the records since the last call, by group. */
  takeGroups(rows = this.records.frames()): string[] {
    let text = ''
    for (const row of rows)
      walkSealed(row, new RecordCursor(), ({op, isGroupEnd}) => (text += OP_NAMES[op] + (isGroupEnd ? ',' : ' ')))
    return text.split(',').slice(0, -1)
  }

  replay(rows: readonly Buffer[]): void {
    const replay = new Replay(this.engine.effects)
    for (const row of rows) expect(walkSealed(row, new RecordCursor(), (record) => replay.apply(record))).toBeNull()
  }

  snapshot(): Buffer[] {
    const writer = new RecordWriter()
    new BucketSnapshot(this.engine.effects, BUCKET, writer, false).step(Infinity)
    return writer.frames()
  }

  age(ms: number): void {
    for (const end = this.now + ms; this.now < end;) this.receipts.tick((this.now += 100))
  }
}

test('plain writes share one group and one receipt, and still pack their parts', () => {
  const master = new Master()
  master.engine.effects.packsParts = true
  master.run(['INCR n', 'GET n', 'HSET h a 1 b 2', 'GET n'])
  expect(master.takeGroups()).toEqual(['set parts receipt'])
})

test('a batch that changes nothing writes no record, unless it has published', () => {
  const master = new Master()
  master.run(['GET n', 'DEL n', 'EVAL return(1) 0'])
  expect(master.takeGroups()).toEqual([])
  master.run(["EVAL return(redis.call('publish','c','m')) 0"], {batch: 2})
  expect(master.takeGroups()).toEqual(['receipt'])
})

test('a script, and the pop of a blocked client, stay out of the group of the writes around them', () => {
  const master = new Master()
  master.connect().send('BLPOP', 'q', 0)
  master.run(['INCR n', "EVAL return(redis.call('incr','n')) 0", 'INCR n', 'RPUSH q a', 'INCR n'])
  expect(master.takeGroups()).toEqual(['set receipt', 'set receipt', 'set part-set receipt', 'delete', 'set receipt'])
})

test('a large SET keeps the frame that it built in steps, and only its receipt follows it', () => {
  const master = new Master()
  const value = 'v'.repeat(1_000_000)
  master.engine.keyspace.longValueBytes = 1_000
  const write = vi.spyOn(master.records, 'write')
  master.send([`SET a ${value} NX`])
  while (master.engine.work(100));
  expect(write).toHaveBeenCalledOnce()
  master.connect().call('INCR', 'n')
  const rows = master.records.frames()
  expect(runsOf(rows).map((run) => master.takeGroups(run))).toEqual([['set receipt'], ['set']])
  const replica = new Master()
  replica.replay(rows)
  expect(replica.run(['SET a other NX', 'STRLEN a'], {attempt: 2})).toEqual(['OK', value.length])
})

test('a second attempt gets the recorded replies before any refusal, and runs the rest', () => {
  const master = new Master()
  master.run(['INCR n', 'GET n', 'INCR n'], {end: 5, writeEnd: 5})
  master.engine.tuning.minReplicas = 1
  const replies = master.run(['GET n', 'INCR n', 'GET n', 'INCR n'], {attempt: 2, first: 1})
  expect(replies).toEqual(['1', 2, '2', expect.stringMatching(/^-NOREPLICAS/)])
})

test('a spent request is answered from the receipt or refused', () => {
  const master = new Master()
  master.run(['INCR n'], {end: 4, writeEnd: 4})
  const replies = master.run(['INCR n', 'GET n', 'INCR n', 'INCR n'], {attempt: 2, spentEnd: 3})
  expect(replies).toEqual([1, UNKNOWN, `-${ERR_SPENT}`, 2])
})

test('an older batch or attempt does not run', () => {
  const master = new Master()
  master.run(['DEL n'], {batch: 2, attempt: 2})
  expect(master.run(['INCR n'], {batch: 1, attempt: 5})).toEqual([HANDED_BACK])
  expect(master.run(['INCR n'], {batch: 2, attempt: 1})).toEqual([HANDED_BACK])
})

test('a second attempt cancels a first one that is blocked', () => {
  const master = new Master()
  const first = master.send(['BLPOP q 0'])
  const second = master.send(['BLPOP q 0'], {attempt: 2})
  master.connect().call('RPUSH', 'q', 'a', 'b')
  master.engine.work(100)
  expect([first.isClosed, first.replies(), second.replies()]).toEqual([true, [], [['q', 'a']]])
  expect(master.run(['BLPOP q 0', 'LLEN q'], {attempt: 3})).toEqual([['q', 'a'], 1])
})

test('a write behind long replies is left to the next batch', () => {
  const master = new Master()
  master.connect().call('SET', 'a', 'v'.repeat(40_000))
  const replies = master.run(['GET a', 'INCR n', 'GET a', 'STRLEN a', 'INCR n', 'GET n'])
  expect([replies[1], ...replies.slice(3)]).toEqual([1, 40_000, SPLIT])
})

test('the same session id of another user finds no receipt, and each user has a limit of its own', () => {
  const master = new Master()
  master.receipts.sessions.ofUserMax = 1
  expect(master.run(['INCR n'])).toEqual([1])
  expect(master.run(['INCR n'], {attempt: 2, user: 'other'})).toEqual([2])
  expect(master.run(['INCR n'], {session: 'session-5678'})).toEqual(['-ERR max number of retry sessions reached'])
  expect(master.run(['INCR n'], {batch: 2})).toEqual([3])
})

test('replies go after a minute, and sessions after a day; a snapshot does not make them younger', () => {
  const master = new Master()
  master.receipts.sessions.ofUserMax = 1
  master.run(['INCR n'])
  master.age(RECEIPT_REPLY_MS - 2_000)
  const replica = new Master()
  replica.replay(master.snapshot())
  for (const node of [master, replica]) {
    node.receipts.tick((node.now += RECEIPT_MS))
    expect(node.run(['INCR n'], {attempt: 2})).toEqual([1])
    node.age(4_000)
    expect(node.run(['INCR n', 'GET n'], {attempt: 3})).toEqual([UNKNOWN, '1'])
  }
  master.age(RECEIPT_MS)
  expect(master.receipts.has(BUCKET)).toBe(false)
  expect(master.run(['INCR n'], {session: 'session-5678'})).toEqual([2])
})

test('the oldest long replies make room for new ones, and a huge one is never kept', () => {
  const master = new Master()
  const element = 'v'.repeat(1_000)
  master.receipts.replyBytesMax = 1_500
  master.connect().call('RPUSH', 'q', element, element, 'last')
  for (const user of ['first', 'second']) master.run(['LPOP q'], {user})
  expect(master.run(['LPOP q'], {user: 'first', attempt: 2})).toEqual([UNKNOWN])
  expect(master.run(['LPOP q'], {user: 'second', attempt: 2})).toEqual([element])
  master.engine.keyspace.longValueBytes = Infinity
  master.connect().call('SET', 'a', Buffer.alloc(RECEIPT_REPLY_BYTES_MAX))
  master.receipts.replyBytesMax = Infinity
  master.run(['GETDEL a'])
  expect(master.run(['GETDEL a'], {attempt: 2})).toEqual([UNKNOWN])
})

test('a write whose receipt was discarded does not run again, here or on a later copy', () => {
  const [master, copy] = [new Master(), new Master()]
  Object.assign(master.receipts, {rowsMax: 2, mayLose: true})
  for (const user of ['first', 'second', 'third']) master.run(['INCR n'], {user})
  copy.replay(master.snapshot())
  for (const node of [master, copy]) {
    expect(node.run(['INCR n', 'GET n'], {user: 'first', attempt: 2, writeEnd: 1})).toEqual([UNKNOWN, '3'])
    expect(node.run(['INCR n'], {user: 'third', attempt: 2})).toEqual([3])
    expect(node.run(['INCR n'], {user: 'first', batch: 2})).toEqual([4])
  }
  expect(master.run(['INCR n'], {user: 'new', attempt: 2})).toEqual([5])
  expect(copy.run(['INCR n'], {user: 'new', attempt: 2})).toEqual([UNKNOWN])
  copy.age(RECEIPT_MS + 1_000)
  expect(copy.run(['INCR n'], {user: 'later', attempt: 2})).toEqual([5])
})

test.each([5_000, 3_000_000])('a log gets a receipt without its reply of %i bytes, and with the others', (bytes) => {
  const [master, restarted] = [new Master(), new Master()]
  const lines = ['HSET h f v', 'SET b 1 EX 99', 'GETEX a EX 99']
  master.connect().call('SET', 'a', 'v'.repeat(bytes))
  restarted.replay(master.records.frames())
  master.run(lines)
  master.run(['INCR n'], {user: 'other'})
  const rows = master.records.frames()
  const sent = Buffer.concat(rows)
  const logged = Buffer.concat(withoutLargeReplies(rows))
  expect(Buffer.concat(rows).equals(sent)).toBe(true)
  expect(logged.length).toBeLessThan(500)
  expect(walkFrames(logged, new RecordCursor(), () => undefined)).toBeNull()
  restarted.replay([logged])
  expect(restarted.run([...lines, 'TTL a'], {attempt: 2})).toEqual([1, 'OK', UNKNOWN, 99])
  expect(restarted.run(['INCR n'], {user: 'other', attempt: 2})).toEqual([1])
})

test('records give the same receipt when they are applied twice, and only dropping the copy removes it', () => {
  const master = new Master()
  const lines = ['INCR n', "EVAL return(redis.call('incr','n')) 0", 'GET n', 'FLUSHDB']
  master.run(lines)
  const rows = master.records.frames()
  const replica = new Master()
  replica.replay([...master.snapshot(), ...rows, ...rows])
  expect(replica.run(lines, {attempt: 2, spentEnd: 4})).toEqual([1, 2, '2', 'OK'])
  replica.engine.keyspace.dropCopy(BUCKET)
  expect(replica.run(['INCRBY n 5'], {attempt: 3})).toEqual([5])
})

test('the writes before a fault keep their receipt, and the half-done one leaves no record', () => {
  const master = new Master()
  master.fault = () => undefined
  const {types} = master.engine.keyspace
  const apply = types.apply.bind(types)
  types.apply = (change) => {
    if (change.valueLen === 'fault'.length) throw new Error('a bug')
    return apply(change)
  }
  expect(master.run(['SET a 1', 'SET b fault'])).toEqual(['OK', expect.stringMatching(/^-ERR internal error/)])
  expect(master.takeGroups().join(' ')).toBe('set receipt')
})
