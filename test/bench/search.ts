/** Search through the server: vectors beside Redis' vector sets, rare terms, and writers beside heavy queries. */
import {setTimeout as sleep} from 'node:timers/promises'
import {Connection} from '../../src/client/connection/connection.ts'
import {replyText, type Reply} from '../../src/client/protocol/reply.ts'
import {cpuUs, median} from './processes.ts'
import {programsOf} from './programs.ts'
import {figure, markdownTable} from './report.ts'
import {withServers, type Server} from './server.ts'
import {IN_MEMORY_SETUP, RANDOM, sample} from './table/cpu.ts'
import type {PartOptions} from './options.ts'
import {seededRandom} from '../support/random.ts'
import type {Argument} from '../../src/resp/request-encoder.ts'

const DIMENSIONS = 768
const LATENT = 96
const CLUSTERS = 200
const QUERIES = 300
const WIDTHS = [20, 40, 80, 160]
const IN_FLIGHT = 16

type Requests = readonly (readonly Argument[])[]

class Subject {
  readonly server: Server
  readonly connection: Connection

  constructor(server: Server, connection: Connection) {
    this.server = server
    this.connection = connection
  }

  static async of(server: Server): Promise<Subject> {
    return new Subject(
      server,
      await Connection.connect({host: '127.0.0.1', port: server.port}, {resp: 2, replyTimeoutMs: 600_000}),
    )
  }

  /** The replies, and the server's CPU for each request until `isDone`. */
  async run(
    requests: Requests,
    isDone = async () => true,
    inFlight = IN_FLIGHT,
  ): Promise<{us: number; replies: Reply[]}> {
    const before = cpuUs(this.server.pid)
    const replies: Reply[] = []
    for (let at = 0; at < requests.length; at += inFlight)
      replies.push(...(await Promise.all(requests.slice(at, at + inFlight).map((one) => this.connection.call(one)))))
    while (!(await isDone())) await sleep(200)
    return {us: (cpuUs(this.server.pid) - before) / requests.length, replies}
  }

  async info(name: string): Promise<number> {
    const reply = (await this.connection.call(['FT.INFO', 'idx'])) as Reply[]
    return Number(replyText(reply[reply.indexOf(name) + 1]))
  }
}

/** Clusters in a space of few dimensions, with noise in all of them, as embeddings have. */
function vectorSource(): () => Buffer {
  const random = seededRandom(7)
  const normal = (): number => 2 * (random.next() + random.next() + random.next() - 1.5)
  const basis = new Float32Array(LATENT * DIMENSIONS).map(normal)
  const centres = new Float32Array(CLUSTERS * LATENT).map(normal)
  return () => {
    const [vector, centre] = [new Float32Array(DIMENSIONS).map(() => 1.2 * normal()), random.below(CLUSTERS)]
    for (let j = 0; j < LATENT; j++) {
      const weight = (0.7 * centres[centre * LATENT + j]! + normal()) * (j + 1) ** -0.35
      for (let i = 0; i < DIMENSIONS; i++) vector[i]! += weight * basis[j * DIMENSIONS + i]!
    }
    return Buffer.from(vector.buffer)
  }
}

const rowOf = (name: string, [kv, redis]: readonly number[][], notes = ['', '']): string[] => [
  name,
  ...[kv!, redis!].map((us, i) => `${figure(median(us))} µs${notes[i]!}`),
  median(kv!.map((us, i) => us / redis![i]!)).toFixed(2),
]

export function runVectors(options: PartOptions): Promise<void> {
  const {keys = 30_000, rounds = 5} = options
  const programs = programsOf(options)
  return withServers(async (start) => {
    const kv = await Subject.of(
      await start(
        programs.find(({isKv}) => isKv)!,
        {hasLog: false},
      ),
    )
    const redis = await Subject.of(
      await start(
        programs.find(({name}) => name.startsWith('Redis'))!,
        {hasLog: false},
      ),
    )
    const draw = vectorSource()
    await kv.run([
      `FT.CREATE idx SCHEMA v VECTOR HNSW 6 TYPE FLOAT32 DIM ${DIMENSIONS} DISTANCE_METRIC COSINE`.split(' '),
    ])
    const inserts: number[][] = [[], []]
    for (let part = 0; part < 10; part++) {
      const some = Array.from({length: keys / 10}, (_, i) => [`doc:${part}${i}`, draw()] as const)
      inserts[0]!.push(
        (
          await kv.run(
            some.map(([key, vector]) => ['HSET', key, 'v', vector]),
            async () => (await kv.info('percent_linked')) === 1,
          )
        ).us,
      )
      inserts[1]!.push(
        (await redis.run(some.map(([key, vector]) => ['VADD', 'set', 'FP32', vector, key, 'Q8', 'EF', 200, 'M', 16])))
          .us,
      )
    }
    const queries = Array.from({length: QUERIES}, draw)
    const ofKv = (how: string): Requests =>
      queries.map((query) => [
        'FT.SEARCH',
        'idx',
        `*=>[KNN 10 @v $q ${how}]`,
        'PARAMS',
        2,
        'q',
        query,
        'NOCONTENT',
        'DIALECT',
        2,
      ])
    const namesIn = (replies: readonly Reply[]): string[][] =>
      replies.map((reply) => (reply as Reply[]).filter((one) => Buffer.isBuffer(one)).map(String))
    const truth = namesIn((await kv.run(ofKv('HYBRID_POLICY ADHOC_BF'))).replies)
    const rows = [rowOf('insert', inserts)]
    for (let i = 0; i < 40; i++) await kv.run(ofKv('EF_RUNTIME 10'))
    for (const width of WIDTHS) {
      const requests = [
        ofKv(`EF_RUNTIME ${width}`),
        queries.map((query) => ['VSIM', 'set', 'FP32', query, 'COUNT', 10, 'EF', width, 'NOTHREAD']),
      ]
      const [samples, recalls]: [number[][], string[]] = [[[], []], []]
      for (let round = 0; round < 2 * rounds; round++) {
        const {us, replies} = await (round % 2 === 0 ? kv : redis).run(requests[round % 2]!)
        const found = namesIn(replies).flatMap((names, i) => names.filter((name) => truth[i]!.includes(name)))
        samples[round % 2]!.push(us)
        recalls[round % 2] = `, recall ${(found.length / (10 * QUERIES)).toFixed(3)}`
      }
      rows.push(rowOf(`query with a beam of ${width}`, samples, recalls))
    }
    console.log(`\n${markdownTable([`CPU with ${keys} vectors`, 'kv', 'Redis', 'ratio'], rows)}\n`)
    console.log(
      `The index takes ${figure(((await kv.info('total_index_memory_sz_mb')) * 2 ** 20) / keys)} B for a vector.`,
    )
    for (const {connection} of [kv, redis]) connection.close()
  })
}

/** The CPU of a write to other keys with an index, divided by that without one. */
async function unindexedRatio(kv: Subject, command: readonly string[], rounds: number): Promise<string> {
  const cost = (): Promise<number> =>
    sample([kv.server], IN_MEMORY_SETUP, {name: '', command, requests: 0, range: 1_000}, 100_000)
  const ratios: number[] = []
  for (let round = 0; round <= rounds; round++) {
    const without = await cost()
    await kv.run(['FT.CREATE idx PREFIX 1 doc: SCHEMA t TEXT'.split(' '), ['FT.SEARCH', 'idx', '*']])
    ratios.push((await cost()) / without)
    await kv.run([['FT.DROPINDEX', 'idx']])
  }
  return `${median(ratios.slice(1)).toFixed(2)} times`
}

async function writersP99(kv: Subject, write: (i: number) => Argument[]): Promise<string> {
  const readers = await Promise.all(Array.from({length: 4}, () => Subject.of(kv.server)))
  const until = performance.now() + 5_000
  const reading = readers.map(async ({connection}) => {
    while (performance.now() < until) await connection.call('FT.SEARCH idx common SORTBY n DESC TIMEOUT 0'.split(' '))
    connection.close()
  })
  const waits: number[] = []
  for (let began; (began = performance.now()) < until; waits.push(performance.now() - began))
    await kv.connection.call([...write(waits.length), 'n', -1])
  await Promise.all(reading)
  return `${figure(waits.sort((a, b) => a - b)[Math.floor(0.99 * waits.length)]!)} ms`
}

export function runSearch(options: PartOptions): Promise<void> {
  const {keys = 1_000_000, rounds = 9} = options
  const rare = (i: number): number => i % (keys / 10)
  const write = (i: number): Argument[] => ['HSET', `doc:${i}`, 't', `common w${rare(i)}`, 'g', `g${rare(i)}`, 'n', i]
  return withServers(async (start) => {
    const kv = await Subject.of(
      await start(
        programsOf(options).find(({isKv}) => isKv)!,
        {hasLog: false},
      ),
    )
    const rows = [
      [
        'CPU of an unindexed HSET beside an index',
        await unindexedRatio(kv, ['HSET', `key:${RANDOM}`, 'f', 'v'], rounds),
      ],
    ]
    await kv.run(['FT.CREATE idx PREFIX 1 doc: SCHEMA t TEXT g TAG n NUMERIC'.split(' ')])
    rows.push([
      'CPU of an indexed HSET',
      `${figure(
        (
          await kv.run(
            Array.from({length: keys}, (_, i) => write(i)),
            undefined,
            500,
          )
        ).us,
      )} µs`,
    ])
    for (const [name, query] of [
      ['tag', '@g:{g#}'],
      ['word', 'w#'],
    ] as const) {
      const samples: number[] = []
      for (let round = 0; round < rounds; round++)
        samples.push(
          (
            await kv.run(
              Array.from({length: 500}, (_, i) => ['FT.SEARCH', 'idx', query.replace('#', `${rare(500 * round + i)}`)]),
            )
          ).us,
        )
      rows.push([`CPU of a ${name} query with 10 matches`, `${figure(median(samples))} µs`])
    }
    rows.push(["a writer's p99 beside four queries that sort all documents", await writersP99(kv, write)])
    console.log(`\n${markdownTable([`${keys} documents`, 'kv'], rows)}\n`)
    kv.connection.close()
  })
}
