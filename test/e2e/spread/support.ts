/** Three processes with data dirs, and what the tests of the spread database do with them. */
import {expect, onTestFinished} from 'vitest'
import {kv} from '../../cli/kv-command.ts'
import {pipeline, startNodes} from '../../proxy/proxy-process.ts'
import {withConnection, type Arg} from '../../support/raw-connection.ts'
import type {NodeOptions} from '../../../src/node/options.ts'
import type {Finished} from '../../support/child.ts'
import type {PlainReply} from '../../support/plain-reply.ts'
import type {ProcessCluster} from '../support/processes.ts'

const PAGE = 1_000

export class Trial {
  readonly cluster: ProcessCluster

  private constructor(cluster: ProcessCluster) {
    this.cluster = cluster
  }

  static async start(options: Partial<NodeOptions> = {}, count = 3): Promise<Trial> {
    const cluster = await startNodes(count, {replicas: Math.min(1, count - 1), ...options})
    onTestFinished(() => cluster.stop())
    return new Trial(cluster)
  }

  /** A standalone port. */
  get port(): number {
    return this.cluster.nodes.find(({isRunning}) => isRunning)!.standalonePort
  }

  get nodeFlag(): string[] {
    return ['--node', `127.0.0.1:${this.cluster.ports[0]}`]
  }

  run(...words: Arg[]): Promise<Finished> {
    return kv(words.map(String), {env: {KV_NODE: this.nodeFlag[1]!}, timeoutMs: 180_000})
  }

  /** Returns what it has printed. */
  async succeed(...words: Arg[]): Promise<string> {
    const {exit, stdout, stderr} = await this.run(...words)
    expect(exit, stderr).toBe(0)
    return stdout
  }

  /** Returns the last reply. An error reply is thrown. */
  async send(...requests: (string | readonly Arg[])[]): Promise<PlainReply> {
    return (await withConnection(this.port, (connection) => pipeline(connection, ...requests))).at(-1)!
  }

  /** Writes `key:0` and so on, each with its number at the start of its value. */
  async fill(count: number, valueBytes = 10, database = 0): Promise<void> {
    for (const page of pages(count))
      await this.send(`SELECT ${database}`, [
        'MSET',
        ...page.flatMap((i) => [`key:${i}`, String(i).padEnd(valueBytes)]),
      ])
  }

  async expectFilled(count: number, database = 0): Promise<void> {
    for (const page of pages(count)) {
      const values = (await this.send(`SELECT ${database}`, ['MGET', ...page.map((i) => `key:${i}`)])) as (
        string | null
      )[]
      expect(values.map((value) => value?.trim())).toEqual(page.map(String))
    }
  }
}

function* pages(count: number): Generator<number[]> {
  for (let first = 0; first < count; first += PAGE)
    yield Array.from({length: Math.min(PAGE, count - first)}, (_, i) => first + i)
}

/** Adds one to each of 100 counters again and again, in one pipeline, with a split write and read between. */
export class Counting {
  rounds = 0
  #isOn = true
  readonly #ended: Promise<void>

  constructor(port: number) {
    const names = Array.from({length: 100}, (_, i) => `count:${i}`)
    this.#ended = withConnection(port, async (connection) => {
      for (; this.#isOn; this.rounds++) {
        const next = String(this.rounds + 1)
        const replies = await pipeline(
          connection,
          `MSET left ${next} right ${next}`,
          ...names.map((name) => `INCR ${name}`),
          'MGET left right',
        )
        expect(replies).toEqual(['OK', ...names.map(() => next), [next, next]])
      }
    })
    this.#ended.catch(() => undefined)
    onTestFinished(() => void (this.#isOn = false))
  }

  /** Throws if it has seen an error, or a wrong count. */
  async stop(): Promise<void> {
    this.#isOn = false
    await this.#ended
    expect(this.rounds).toBeGreaterThan(0)
  }
}
