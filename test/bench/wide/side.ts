/** The processes of one product, and what an operation costs them. */
import {encodeCommand} from '../../support/raw-connection.ts'
import {sleep} from '../../support/wait.ts'
import {cpuUs, mainThreadUs, sum} from '../processes.ts'
import {Client, type Place} from './client.ts'
import {template, type Words} from './template.ts'

/** After a second, `kv proxy` moves a connection to the master of its ordinary database. */
const SETTLE_MS = 1100
/** Replicas and background work need this long after the last reply. */
const TRAIL_MS = 10

/** Does `depth` operations. */
export type Step = () => Promise<unknown>
/** Commands that run so many times before a workload. A side runs each only once. */
export type Data = readonly [count: number, ...commands: Words[]]

export interface Workload {
  readonly name: string
  readonly clients: number
  /** The operations that each client has in flight. */
  readonly depth: number
  /** One for each client. */
  readonly steps: (side: Side, workload: Workload) => Promise<Step[]>
  readonly data?: readonly Data[]
  readonly database?: number
  readonly hasTls?: boolean
  readonly operationsMax?: number
  /** It starts with no keys. */
  readonly flushes?: boolean
  /** Waits for work that the operations have left, which counts as theirs. */
  readonly finish?: (side: Side) => Promise<unknown>
  /** Valkey lacks its commands, and does this instead. The row is not part of the mean. */
  readonly instead?: Partial<Workload>
}

export interface Round {
  readonly operations: number
  readonly cpuUs: number
  /** The share of the CPU time outside the main threads, such as that of V8's compilers. */
  readonly sideShare: number
}

export interface SideOptions {
  readonly name: string
  readonly place: Place
  readonly pids: readonly number[]
  /** Null for a peer. */
  readonly clusterPort: number | null
  /** A side with the same keys. */
  readonly twin?: Side
  /** Each write is followed by `WAIT 1`. */
  readonly waits?: boolean
}

export class Side {
  readonly options: SideOptions
  /** The share of a core that its processes use without requests. */
  idleShare = 0
  readonly #loaded: Set<Data>
  readonly #closers: (() => Promise<unknown>)[] = []
  #counted = 0

  constructor(options: SideOptions) {
    this.options = options
    this.#loaded = options.twin ? options.twin.#loaded : new Set()
  }

  get cpuUs(): number {
    return sum(this.options.pids.map(cpuUs))
  }

  template(commands: readonly Words[], depth: number): () => Buffer {
    return template(commands, depth, () => this.#counted++)
  }

  /** The clients stay open until `closeClients`. */
  async open(count: number, database = 0): Promise<Client[]> {
    const clients = Array.from({length: count}, () => new Client(this.options.place))
    for (const client of clients) this.closeLater(() => client.close())
    await Promise.all(clients.map((client) => client.send(encodeCommand(['SELECT', database]))))
    if (database > 0) await sleep(SETTLE_MS)
    return clients
  }

  closeLater(close: () => Promise<unknown>): void {
    this.#closers.push(close)
  }

  async closeClients(): Promise<void> {
    await Promise.all(this.#closers.splice(0).map((close) => close()))
  }

  async ask(...words: Words): Promise<string> {
    const client = new Client(this.options.place)
    return client.ask(encodeCommand(words)).finally(() => client.close())
  }

  /** Loads the workload's data, and returns a function that measures it for so many operations, or so long. */
  async prepare(wanted: Workload): Promise<(operations: number, ms: number) => Promise<Round>> {
    const workload = this.options.clusterPort === null ? {...wanted, ...wanted.instead} : wanted
    if (workload.flushes) {
      await this.ask('FLUSHALL')
      this.#loaded.clear()
    }
    for (const data of workload.data ?? []) await this.#load(data, workload.database)
    const steps = await workload.steps(this, workload)
    return (operations, ms) => this.#measure(workload, steps, operations, ms)
  }

  async #load(data: Data, database = 0): Promise<void> {
    if (this.#loaded.has(data)) return
    this.#loaded.add(data)
    const [count, ...commands] = data
    const depth = count % 100 === 0 ? 100 : 1
    const [client] = await this.open(1, database)
    const next = this.template(commands, depth)
    this.#counted = 0
    for (let done = 0; done < count; done += depth) await client!.send(next(), depth * commands.length)
  }

  async #measure({depth, finish}: Workload, steps: readonly Step[], wanted: number, ms: number): Promise<Round> {
    const mainUs = (): number => sum(this.options.pids.map(mainThreadUs))
    const [beganAt, beganUs, beganMainUs] = [performance.now(), this.cpuUs, mainUs()]
    let operations = 0
    const repeat = async (step: Step): Promise<void> => {
      while (operations < wanted && performance.now() < beganAt + ms) {
        operations += depth
        await step()
      }
    }
    await Promise.all(steps.map(repeat))
    await finish?.(this)
    await sleep(TRAIL_MS)
    const usedUs = this.cpuUs - beganUs
    const idleUs = Math.min(this.idleShare * (performance.now() - beganAt) * 1000, usedUs / 2)
    return {operations, cpuUs: usedUs - idleUs, sideShare: 1 - (mainUs() - beganMainUs) / usedUs}
  }
}
