/** What the generator knows about the clients of a conversation. Most of it comes from Valkey, after each step. */
import {TAGS} from './names.ts'
import {act, request, send, type Request, type Step} from './step.ts'
import type {Random} from '../../support/random.ts'
import type {Allowance} from './allowed.ts'
import type {ClientInfo} from './operator.ts'
import type {Situation, Work} from './routes.ts'

/** The code after a `yield` runs when both servers have finished that step. */
export type Steps<Result = void> = Generator<Step, Result, void>
export type Scene = (cast: Cast) => Steps

export interface Member {
  /** The hash tag of the client's transactions and scripts, where they must stay in one bucket. */
  readonly tag: string
  /** The client has one task, and other scenes send nothing on it. */
  isReserved: boolean
  /** The client has sent only a part of its last request. */
  isMidRequest: boolean
  hasTracked: boolean
  getsBroadcasts: boolean
  /** The client that receives this one's invalidations. */
  listener?: string
  /** MULTI and the requests since. */
  transaction: Request[]
  /** The keys of the client's last blocking command. */
  queues: readonly string[]
}

/** The first clients never choose to leave, so that some connections live through all planned work. */
const LASTING_CLIENTS = ['c1', 'c2', 'c3']

export class Cast {
  readonly random: Random
  readonly database: number
  readonly work: Work
  readonly allowances: readonly Allowance[]
  /** Valkey's description of each connected client. */
  states: ReadonlyMap<string, ClientInfo> = new Map()
  /** The password of the user `default`, or ''. */
  password = ''
  /** The passwords of the other users. */
  readonly users = new Map<string, string>()
  readonly #members = new Map<string, Member>()
  #serial = 0

  constructor(random: Random, {route, work}: Situation, allowances: readonly Allowance[]) {
    this.random = random
    this.database = route.database
    this.work = work
    this.allowances = allowances
  }

  allows(allowance: Allowance): boolean {
    return this.allowances.includes(allowance)
  }

  /** A number that is larger at each call. */
  serial(): number {
    return ++this.#serial
  }

  /** Calls `make` between `least` and `most` times. */
  some<T>(least: number, most: number, make: () => T | T[]): T[] {
    return Array.from({length: least + this.random.below(most - least + 1)}).flatMap(() => make())
  }

  member(name: string): Member {
    return this.#members.get(name)!
  }

  field(name: string, field: string): string | undefined {
    return this.states.get(name)?.[field]
  }

  /** The flags of CLIENT LIST: blocked, subscribed, tracking, in MULTI, a watched key has changed. */
  has(name: string, flag: 'b' | 'P' | 't' | 'x' | 'd'): boolean {
    return this.field(name, 'flags')?.includes(flag) ?? false
  }

  watches(name: string): boolean {
    return this.field(name, 'watch') !== '0' || this.has(name, 'd')
  }

  all(isWanted: (name: string) => boolean): string[] {
    return [...this.states.keys()].filter(isWanted)
  }

  any(isWanted: (name: string) => boolean): string | undefined {
    return this.random.pick(this.all(isWanted))
  }

  mayLeave(name: string): boolean {
    return !LASTING_CLIENTS.includes(name)
  }

  /** Whether the server would run the client's next request at once. */
  isIdle(name: string): boolean {
    const {isReserved, isMidRequest} = this.member(name)
    return !isReserved && !isMidRequest && !this.has(name, 'b') && !this.has(name, 'x')
  }

  /** Whether the client is idle, and may send commands with keys. */
  isFree(name: string): boolean {
    return this.isIdle(name) && !(this.has(name, 'P') && this.field(name, 'resp') === '2')
  }

  /** Chooses a free client, or connects a new one. */
  *free(isWanted: (name: string) => boolean = () => true): Steps<string> {
    return this.any((name) => this.isFree(name) && isWanted(name)) ?? (yield* this.join())
  }

  /** Chooses a free client that has all permissions. */
  admin(isWanted: (name: string) => boolean = () => true): Steps<string> {
    return this.free((name) => this.field(name, 'user') === 'default' && isWanted(name))
  }

  *connect(): Steps<string> {
    const name = `c${this.#members.size + 1}`
    const flags = {isReserved: false, isMidRequest: false, hasTracked: false, getsBroadcasts: false}
    this.#members.set(name, {tag: this.random.pick(TAGS), transaction: [], queues: [], ...flags})
    yield act(name, 'connect')
    return name
  }

  *join(protocol?: number): Steps<string> {
    const name = yield* this.connect()
    yield send(name, this.greeting(name, protocol))
    return name
  }

  /** The requests with which libraries begin a connection. */
  greeting(name: string, protocol = this.random.pick([2, 3])): Request[] {
    const login = this.password === '' ? [] : ['AUTH', 'default', this.password]
    const select = request('SELECT', this.database)
    if (protocol === 3) return [{words: ['HELLO', 3, ...login, 'SETNAME', name], compare: 'type'}, select]
    return [...(login.length > 0 ? [request('AUTH', this.password)] : []), request('CLIENT', 'SETNAME', name), select]
  }
}
