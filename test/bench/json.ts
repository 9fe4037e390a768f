/** JSON documents and Bloom filters beside kv's own strings, since neither peer has these types without a module. */
import {RecordWriter} from '../../src/record/writer.ts'
import {bucketOf, TestEngine} from '../core/support.ts'
import {median, sum} from './processes.ts'
import {programsOf, type Program} from './programs.ts'
import {figure, markdownTable} from './report.ts'
import {ask, withServers, type Server} from './server.ts'
import {IN_MEMORY_SETUP, RANDOM, sample, SET} from './table/cpu.ts'
import {Values} from './table/values.ts'
import type {PartOptions} from './options.ts'

const ROUNDS = 7
const WARM_UP_ROUNDS = 2
const APPENDS = 100_000
const KEY = `key:${RANDOM}`
const DOCUMENT_KEY = `doc:${RANDOM}`

/** An array of records. Equal values would compress to nothing in the journal, so each request has new ids. */
function recordsOf(bytes: number): string {
  const text = new Values().json(bytes).replace(/"id":\d*[02468],/g, `"id":"${RANDOM}",`)
  return `${text.slice(0, text.lastIndexOf('}', bytes) + 1)}]`
}

const TEXT = recordsOf(1075)

interface Pair {
  readonly name: string
  readonly wanted: number
  readonly requests: number
  /** The command on strings, and the one that is compared with it. */
  readonly commands: readonly (readonly string[])[]
  readonly range: number
}

/** Each read finds what the write before it has stored. Most items are new to the filter, as most keys are to SET. */
const PAIRS: readonly Pair[] = [
  {
    name: 'JSON.SET of 1 KB',
    wanted: 3,
    requests: 24_000,
    range: 20_000,
    commands: [
      ['SET', KEY, TEXT],
      ['JSON.SET', DOCUMENT_KEY, '$', TEXT],
    ],
  },
  {
    name: 'JSON.GET of 1 KB',
    wanted: 1.5,
    requests: 80_000,
    range: 20_000,
    commands: [
      ['GET', KEY],
      ['JSON.GET', DOCUMENT_KEY, '$'],
    ],
  },
  {name: 'BF.ADD', wanted: 1.3, requests: 80_000, range: 1_000_000, commands: [SET, ['BF.ADD', 'filter', KEY]]},
  {
    name: 'BF.EXISTS',
    wanted: 1.3,
    requests: 120_000,
    range: 1_000_000,
    commands: [
      ['GET', KEY],
      ['BF.EXISTS', 'filter', KEY],
    ],
  },
]

function rowOf(name: string, unit: string, [base, own]: readonly number[], wanted: number): string[] {
  const ratio = (own! / base!).toFixed(2)
  return [
    name,
    `${figure(base!)} ${unit}`,
    `${figure(own!)} ${unit}`,
    ratio,
    `at most ${wanted}`,
    Number(ratio) > wanted ? 'missed' : '',
  ]
}

async function cpuOf(server: Server, hasLog: boolean, pair: Pair, rounds: number): Promise<number[]> {
  const samples = pair.commands.map((): number[] => [])
  for (let round = 0; round < WARM_UP_ROUNDS + rounds; round++)
    for (const [i, command] of pair.commands.entries())
      samples[i]!.push(await sample([server], {...IN_MEMORY_SETUP, hasLog}, {...pair, command}, pair.requests))
  return samples.map((all) => median(all.slice(WARM_UP_ROUNDS)))
}

function cpuRows(kv: Program, hasLog: boolean, {rounds = ROUNDS, only}: PartOptions): Promise<string[][]> {
  return withServers(async (start) => {
    const server = await start(kv, {hasLog})
    const rows: string[][] = []
    await ask(server.port, 'BF.RESERVE', 'filter', '0.01', '1000000')
    for (const pair of PAIRS) {
      const name = `CPU ${hasLog ? 'with the journal' : 'in memory'}: ${pair.name}`
      if (only.test(name)) rows.push(rowOf(name, 'µs', await cpuOf(server, hasLog, pair, rounds), pair.wanted))
    }
    return rows
  })
}

/** The texts have many lengths, so that no size class of the allocator decides. */
function bytesOfKey(command: string, ...path: string[]): number {
  const subject = new TestEngine()
  const {memory} = subject.engine.keyspace
  const [before, text, keys] = [memory.usedBytes, recordsOf(950), 20_000]
  for (let i = 0; i < keys; i++) subject.run(command, `{a}${i}`, ...path, `[${text},"${'x'.repeat(i % 250)}"]`)
  return (memory.usedBytes - before) / keys
}

/** Appends to an array in the middle of 10 MB, in the engine alone. */
function appendsLine(): string {
  const subject = new TestEngine()
  const [half, item, writer] = [recordsOf(5e6), recordsOf(150), new RecordWriter()]
  subject.run('JSON.SET', 'large', '$', `{"before":${half},"items":[],"after":${half}}`)
  subject.engine.effects.listen(bucketOf(subject, 'large'), writer)
  let mostBytes = 0
  const fifths = Array.from({length: 5}, () => {
    const before = process.cpuUsage()
    for (let i = 0; i < APPENDS / 5; i++) {
      subject.run('JSON.ARRAPPEND', 'large', '$.items', item)
      mostBytes = Math.max(mostBytes, writer.frame().length)
    }
    const {user, system} = process.cpuUsage(before)
    return figure(sum([user, system]) / (APPENDS / 5))
  })
  return `${APPENDS} appends of ${item.length} B inside 10 MB: each records at most ${mostBytes} B. In each fifth of the run one takes ${fifths.join(', ')} µs.`
}

export async function runJson(options: PartOptions): Promise<void> {
  const kv = programsOf(options).find(({isKv}) => isKv)!
  const rows = [...(await cpuRows(kv, true, options)), ...(await cpuRows(kv, false, options))]
  rows.push(rowOf('memory of 1 KB', 'B', [bytesOfKey('SET'), bytesOfKey('JSON.SET', '$')], 1.2))
  console.log(`\n${markdownTable(['', 'string', 'this type', 'ratio', 'wanted', ''], rows)}\n`)
  if (options.only.test('appends')) console.log(appendsLine())
}
