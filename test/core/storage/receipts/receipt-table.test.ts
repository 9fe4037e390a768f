import * as fc from 'fast-check'
import {expect, test, vi} from 'vitest'
import {RECEIPT_MS, RECEIPT_REPLY_MS} from '../../../../src/constants.ts'
import {ReceiptTable} from '../../../../src/core/storage/receipts/receipt-table.ts'
import {LOSS_KEY, REPLY_LENGTH_BYTES, splitReplies, type Receipt} from '../../../../src/record/receipt.ts'

const BUCKETS = [0, 1, 16_383]
const steps = fc.array(
  fc.record({
    kind: fc.constantFrom('add', 'add', 'add', 'add', 'add twice', 'next batch', 'drop'),
    key: fc.constantFrom('session-0001', 'session-0002', 'session-0003'),
    bucket: fc.constantFrom(...BUCKETS),
    reply: fc.string({minLength: 1, maxLength: 90, size: 'max'}),
  }),
  {maxLength: 60, size: 'max'},
)

interface Ran {
  readonly key: string
  readonly bucket: number
  readonly batch: number
  readonly position: number
  readonly reply: string
}

class Table extends ReceiptTable {
  #now = 0

  put(bucket: number, receipt: Receipt): void {
    const buf = Buffer.from(receipt.replies, 'latin1')
    this.add(receipt.key, bucket, receipt, {buf, from: 0, to: buf.length})
  }

  ran({key = 'session-0001', bucket = 0, batch = 1, position = 0, reply = '+OK'}: Partial<Ran>): void {
    const replies = Buffer.from(Uint32Array.of(reply.length).buffer).toString('latin1') + reply
    this.put(bucket, {key, batch, from: position, end: position + 1, ageSeconds: 0, replies})
  }

  /** Returns the requests whose receipts a sender may still ask for. */
  play(script: typeof steps extends fc.Arbitrary<infer T> ? T : never): Ran[] {
    const places = new Map<string, {batch: number; position: number}>()
    let all: Ran[] = []
    for (const {kind, key, bucket, reply} of script) {
      const {batch, position} = places.get(key) ?? {batch: 1, position: 0}
      if (kind === 'drop') {
        this.drop(bucket)
        all = all.filter((one) => one.bucket !== bucket)
      } else if (kind === 'next batch') {
        this.open(key, batch + 1, 1)
        places.set(key, {batch: batch + 1, position: 0})
        all = all.filter((one) => one.key !== key)
      } else {
        all.push({key, bucket, batch, position, reply})
        places.set(key, {batch, position: position + 1})
        for (let times = kind === 'add' ? 1 : 2; times > 0; times--) this.ran(all.at(-1)!)
      }
    }
    return all
  }

  copy(): Table {
    const copy = new Table()
    for (const bucket of BUCKETS) for (const receipt of this.of(bucket)) copy.put(bucket, receipt)
    return copy
  }

  /** The reply to a repeated request. Empty: its outcome is unknown. Null: it would run. */
  answer({key = 'session-0001', bucket = 0, batch = 1, position = 0}: Partial<Ran>): string | null {
    const session = this.open(key, batch, 2)
    const receipt = session && this.find(session, bucket)
    if (receipt === null) return session === null || this.mayHaveLost(session, bucket) ? '' : null
    return position < receipt.end ? (splitReplies(receipt.replies)[position - receipt.from] ?? '') : null
  }

  age(ms: number): void {
    for (const end = this.#now + ms; this.#now < end;) this.tick((this.#now += 100))
  }
}

test("a table and its snapshots have exactly the receipts of each session's newest batch", async () => {
  const property = fc.property(steps, (script) => {
    const table = new Table()
    const all = table.play(script)
    const listed = BUCKETS.flatMap((bucket) => Array.from(table.of(bucket), ({key}) => `${key} ${bucket}`))
    expect(listed.sort()).toEqual([...new Set(all.map(({key, bucket}) => `${key} ${bucket}`))].sort())
    for (const one of [table, table.copy()])
      expect(all.map((ran) => one.answer(ran))).toEqual(all.map(({reply}) => reply))
  })
  await fc.assert(property)
})

test('the bytes of the replies follow new batches and dropped buckets', async () => {
  const property = fc.property(steps, (script) => {
    const table = new Table()
    const all = table.play(script.filter(({kind}) => kind !== 'add twice'))
    expect(table.replyBytes).toBe(all.reduce((sum, {reply}) => sum + REPLY_LENGTH_BYTES + reply.length, 0))
  })
  await fc.assert(property)
})

test('beyond any limit a request gets its own reply or none, and never runs again', async () => {
  const limits = fc.record({rowsMax: fc.integer({min: 1, max: 20}), replyBytesMax: fc.nat(2_000)})
  const property = fc.property(steps, limits, fc.nat(900), (script, limit, sessionBytes) => {
    const table = Object.assign(new Table(), limit, {mayLose: true})
    table.sessions.bytesMax = sessionBytes
    const all = table.play(script)
    expect([table.bufferBytes <= limit.replyBytesMax, table.sessions.bytes <= sessionBytes]).toEqual([true, true])
    for (const one of [table.copy().copy(), table])
      for (const ran of all) expect([ran.reply, '']).toContain(one.answer(ran))
  })
  await fc.assert(property)
})

test.each([true, false])('wide batches stay within the limit, and the oldest go first: level 9 is %s', (mayLose) => {
  const table = Object.assign(new Table(), {rowsMax: 4_095, replyBytesMax: 50_000, mayLose})
  table.sessions.bytesMax = 50_000
  for (let i = 0; i < 40; i++, table.age(100))
    for (let bucket = 0; bucket < 500; bucket++) table.ran({key: `session-${1000 + i}`, bucket})
  expect([table.bytes <= table.bytesMax, table.lostCount > 0]).toEqual([mayLose, mayLose])
  expect([table.answer({key: 'session-1000'}), table.answer({key: 'session-1039'})]).toEqual(['', '+OK'])
})

test('long replies make room before older short ones', () => {
  const table = Object.assign(new Table(), {replyBytesMax: 50_000})
  table.ran({})
  for (const key of ['session-0002', 'session-0003']) table.ran({key, reply: 'v'.repeat(30_000)})
  expect([1, 2, 3].map((i) => table.answer({key: `session-000${i}`})?.length)).toEqual([3, 0, 30_000])
})

test('a snapshot under way follows the changes of the table, and ends with its losses', () => {
  const table = Object.assign(new Table(), {rowsMax: 3, mayLose: true})
  for (const i of [1, 2, 3]) table.ran({key: `session-000${i}`})
  const snapshot = table.of(0)
  expect(snapshot.next().value).toMatchObject({key: 'session-0003'})
  table.ran({key: 'session-0002', position: 5})
  expect([...snapshot]).toMatchObject([{key: 'session-0002', end: 6}, {key: LOSS_KEY}])
})

test('an idle table looks at no session until one is due, and takes no memory after a day', () => {
  const table = new Table()
  const sweeps = vi.spyOn(table.sessions.byKey, 'values')
  table.ran({})
  table.age(2 * RECEIPT_REPLY_MS)
  expect([sweeps.mock.calls.length, table.bufferBytes]).toEqual([1, 0])
  table.age(RECEIPT_MS)
  expect([sweeps.mock.calls.length, table.bytes]).toEqual([2, 0])
})

test('outside senders leave room for the sessions of nodes', () => {
  const table = new Table()
  table.sessions.bytesMax = 10_000
  for (let i = 100; table.open(`outside-${i}\x80`, 1, 1) !== null;) i++
  expect(table.open('session-0001', 1, 1)).not.toBeNull()
})

test('the stored record of a loss keeps its key and its age', () => {
  const table = new Table()
  const stored = {key: 'kv:forgotten', batch: 1, from: 0, end: 1, ageSeconds: 90, replies: ''}
  table.put(7, stored)
  expect([[...table.of(7)], table.answer({bucket: 7}), table.answer({bucket: 8})]).toEqual([[stored], '', null])
})
