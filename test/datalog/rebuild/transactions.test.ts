/**
 * A log that ends in the middle of a transaction over several buckets. The intents are written as level 10 stores them.
 */
import {describe, expect, onTestFinished, test} from 'vitest'
import {bucketsWhere} from '../../../src/base/bucket-ranges.ts'
import {compactLog} from '../../../src/datalog/rebuild/compact.ts'
import {openContent} from '../../../src/datalog/rebuild/open-content.ts'
import {partitionOf} from '../../../src/datalog/rebuild/partition-files.ts'
import {rebuildLog, type Rebuilt, type RebuildOptions} from '../../../src/datalog/rebuild/rebuild.ts'
import {joinSources} from '../../../src/datalog/rebuild/sources.ts'
import {RecordWriter} from '../../../src/record/codec.ts'
import {LOG_RECORDS, LOG_SNAPSHOT_BEGIN, LOG_SNAPSHOT_END, SNAPSHOT_FIRST} from '../../../src/record/log-entry.ts'
import {OP_RECEIPT} from '../../../src/record/op.ts'
import {makeRecord, writeRecord, type PlainRecord} from '../../record/make.ts'
import {folderOf} from '../log-folder.ts'
import {MemoryLog} from '../memory-log.ts'
import {valueOf} from '../recorder.ts'

const [HOME, BRANCH] = [7, 9000]
const START = 1_800_000_000_000
const COMMIT = START + 10

const intent = (kind: string, hex: string): Partial<PlainRecord> => ({
  op: OP_RECEIPT,
  key: `kv:${kind}:0123456789abcdef.1`,
  value: Buffer.from(hex.replaceAll(' ', ''), 'hex').toString('latin1'),
})
/** Bucket 9000 sets `k` to `new`. */
const SET_RECORD = '01 02 2823 01000000 020000000000 00505c18a301 01000000 03000000 6b 6e6577'
const NOTHING = '00'.repeat(12)
const NEW = {key: 'k', value: 'new'}

/** The groups of a transaction that sets `k` in both buckets: the bucket, the time, and the records. */
const GROUPS = {
  prepared: [BRANCH, START + 5, [intent('prepared', `0700 01000000 000000000000 ${SET_RECORD}`)]],
  decided: [HOME, COMMIT, [NEW, intent('decision', '00a000c585317a42 00000000 2823')]],
  finished: [BRANCH, COMMIT, [NEW, intent('finished', NOTHING)]],
  aborted: [BRANCH, COMMIT, [intent('finished', NOTHING)]],
  released: [HOME, COMMIT + 100, [intent('released', NOTHING)]],
} satisfies Record<string, [number, number, Partial<PlainRecord>[]]>
type Name = keyof typeof GROUPS

function logOf(names: readonly Name[], buckets = bucketsWhere(() => true)): MemoryLog {
  const log = new MemoryLog()
  const lines = buckets.map((bucket) => ({bucket, epoch: 1, seq: 0}))
  const seqs = new Map<number, number>()
  const append = ([bucket, time, records]: [number, number, Partial<PlainRecord>[]]): void => {
    const writer = new RecordWriter()
    writer.beginGroup()
    for (const record of records) {
      seqs.set(bucket, (seqs.get(bucket) ?? 0) + 1)
      writeRecord(writer, makeRecord({...record, bucket, time, seq: seqs.get(bucket)!}))
    }
    writer.endGroup()
    log.append(LOG_RECORDS, writer.frame(), START + 200)
  }
  log.entriesPerSegment = Infinity
  log.lines(
    LOG_SNAPSHOT_BEGIN,
    lines.map((line) => ({...line, code: SNAPSHOT_FIRST})),
    START,
  )
  log.lines(LOG_SNAPSHOT_END, lines, START)
  for (const bucket of [HOME, BRANCH]) if (buckets.includes(bucket)) append([bucket, START, [{key: 'k', value: 'old'}]])
  for (const name of names) append(GROUPS[name])
  return log
}

async function rebuild(log: MemoryLog, options: RebuildOptions = {}): Promise<Rebuilt> {
  const rebuilt = await rebuildLog(log, options)
  onTestFinished(() => rebuilt.close())
  return rebuilt
}

async function valueIn(rebuilt: Rebuilt, bucket: number): Promise<string> {
  const store = await rebuilt.load(partitionOf(bucket))
  return valueOf(store, [...store.keys(bucket)][0]!.node).toString()
}

const bothValues = async (rebuilt: Rebuilt): Promise<string[]> => [
  await valueIn(rebuilt, HOME),
  await valueIn(rebuilt, BRANCH),
]

describe('a transaction over two buckets is whole or absent', () => {
  test.each<[Name[], string]>([
    [['prepared'], 'old'],
    [['prepared', 'aborted'], 'old'],
    [['prepared', 'decided'], 'new'],
    [['prepared', 'decided', 'released'], 'new'],
    [['prepared', 'decided', 'finished', 'released'], 'new'],
    [['decided'], 'old'],
    [['prepared', 'finished'], 'old'],
  ])('in a log that ends after %j', async (names, value) => {
    expect(await bothValues(await rebuild(logOf(names), {isOnlySource: true}))).toEqual([value, value])
  })

  test.each([
    [COMMIT - 1, 'old'],
    [COMMIT, 'new'],
  ])('in a log that is read until %i', async (until, value) => {
    const log = logOf(['prepared', 'decided', 'finished'])
    expect(await bothValues(await rebuild(log, {until}))).toEqual([value, value])
  })

  test("if one node's journal has the decision, and another's the prepared bucket", async () => {
    const all = [await rebuild(logOf(['decided'], [HOME])), await rebuild(logOf(['prepared'], [BRANCH]))]
    joinSources(all)
    expect([await valueIn(all[0]!, HOME), await valueIn(all[1]!, BRANCH)]).toEqual(['new', 'new'])
  })

  test('if the journals are compacted before it has ended', async () => {
    const all: Rebuilt[] = []
    for (const log of [logOf(['decided'], [HOME]), logOf(['prepared'], [BRANCH])]) {
      const dir = await folderOf(log)
      await compactLog(dir, {signal: new AbortController().signal})
      const content = await openContent(dir)
      const rebuilt = await content.rebuild({}).finally(() => content.close())
      onTestFinished(() => rebuilt.close())
      all.push(rebuilt)
    }
    expect(await valueIn(all[1]!, BRANCH)).toBe('old')
    joinSources(all)
    expect(await valueIn(all[1]!, BRANCH)).toBe('new')
  })
})
