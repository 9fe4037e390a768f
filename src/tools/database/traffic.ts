/**
 * Reads the lines of MONITOR, and finds the requests that a spread database would treat differently
 * (protocol/spread-rules.ts). It does no I/O.
 */
import {keyBucket} from '../../base/crc16.ts'
import {NO_TAG, tagOf} from '../../base/database-tag.ts'
import {HOLDS_ALL_BUCKETS, WAKING_COMMANDS, WHOLE_DATABASE_COMMANDS} from '../../protocol/spread-rules.ts'
import {parseMonitorLine, type Seen} from './monitor-line.ts'

/**
 *   reordered   other clients may see the request take effect before the one that was pipelined in front of it
 *   slower      the request runs on several masters, or waits for the one in front of it to keep their order
 */
const EFFECTS = ['refused', 'reordered', 'slower'] as const
export type Effect = (typeof EFFECTS)[number]

export interface TrafficFinding {
  readonly effect: Effect
  /** Such as `RENAME over several buckets`. */
  readonly what: string
  count: number
  /** The keys of the first such request, in Latin-1. */
  readonly keys: readonly string[]
  readonly client: string
}

/** MONITOR shows a script first, and then the commands that it calls. */
interface Script {
  readonly seen: Seen
  /** A key of the script's bucket. Undefined until the script has declared or used one. */
  key: string | undefined
  /** The effects under which this run has been counted. */
  isRefused: boolean
  isSlower: boolean
}

const SCRIPTS = /^(eval|evalsha|fcall)(_ro)?$/
/** These hold all buckets, even outside a transaction. */
const HOLDS_ALL = /^(keys|dbsize|flushdb|flushall)$/
const SHOWN_KEYS = 2
/**
 * The most clients with an open transaction or watched keys that are tracked. MONITOR does not show a disconnect, so
 * entries could pile up.
 */
const CLIENTS_MAX = 100_000

export class Traffic {
  requests = 0
  readonly #database: number
  readonly #databases: number
  readonly #findings = new Map<string, TrafficFinding>()
  readonly #open = new Map<string, {watched: string[]; queue: Seen[] | null}>()
  /** The last script of each database, the latest last. */
  readonly #scripts = new Map<number, Script>()
  /** The last request with keys. */
  #last: Seen | null = null

  /** `databases`: how many the cluster has. */
  constructor(database: number, databases: number) {
    this.#database = database
    this.#databases = databases
  }

  /** The gravest first. */
  get findings(): TrafficFinding[] {
    return [...this.#findings.values()].sort(
      (a, b) => EFFECTS.indexOf(a.effect) - EFFECTS.indexOf(b.effect) || b.count - a.count,
    )
  }

  take(line: string): void {
    const seen = parseMonitorLine(line)
    if (seen === null) return
    if (seen.client === 'lua') return this.#scriptCall(seen)
    const {database, name, keys} = seen
    const isQueued = this.#followTransaction(seen)
    const isRefused = database === this.#database ? this.#command(seen, isQueued) : this.#foreignCommand(seen)
    if (SCRIPTS.test(name)) {
      this.#scripts.delete(database)
      this.#scripts.set(database, {seen, key: keys[0], isRefused, isSlower: keysApart(keys[0], seen) !== null})
    }
    if (database !== this.#database) return
    this.requests++
    if (!isQueued && keys.length > 0 && name !== 'watch') this.#pipelined(seen)
    else this.#last = null
  }

  /** Checks the name of a key that is stored in the database. */
  takeStored(key: string): void {
    if (this.#tagOf(key) !== NO_TAG) this.#note('refused', "a stored key that begins with a database's tag", [key], '')
  }

  /** True if the request is part of a transaction. */
  #followTransaction(seen: Seen): boolean {
    const {client, name, keys, database} = seen
    if (this.#open.size > CLIENTS_MAX) this.#open.clear()
    const open = this.#open.get(client) ?? {watched: [], queue: null}
    if (name === 'watch' && database === this.#database) for (const key of keys) open.watched.push(key)
    if (name === 'watch' || name === 'multi') this.#open.set(client, {...open, queue: name === 'multi' ? [] : null})
    else if (name === 'exec' && open.queue) this.#transaction(client, open.queue, open.watched)
    else open.queue?.push(seen)
    if (/^(exec|discard|unwatch|reset)$/.test(name)) this.#open.delete(client)
    return open.queue !== null
  }

  #pipelined(seen: Seen): void {
    const last = this.#last
    this.#last = seen
    if (last?.time !== seen.time || last.client !== seen.client) return
    const keys = crossing([last.keys[0]!, seen.keys[0]!])
    if (keys === null) return
    const what = `${seen.name.toUpperCase()} right behind a request for another bucket`
    this.#note(WAKING_COMMANDS.has(seen.name) ? 'slower' : 'reordered', what, keys, seen.client)
  }

  /** Judges a request in the watched database. Returns true if it would be refused. */
  #command(seen: Seen, isQueued: boolean): boolean {
    const {client, name, keys} = seen
    const what = name.toUpperCase()
    if (this.#refusesName(seen, keys)) return true
    if (isQueued && WHOLE_DATABASE_COMMANDS.has(name) && name !== 'swapdb') return this.#refusesWhole(name, client)
    if (HOLDS_ALL.test(name)) this.#note('slower', `${what} over all buckets`, [], client)
    const apart = isQueued || name === 'watch' || this.#usesOther(seen) ? null : keysApart(keys[0], seen)
    if (apart === null) return false
    this.#note('slower', `${what} over several buckets`, apart, client)
    return false
  }

  /** Judges a command over the whole database that is part of a transaction or script. */
  #refusesWhole(name: string, client: string): boolean {
    const isRefused = !HOLDS_ALL_BUCKETS.has(name)
    this.#note(isRefused ? 'refused' : 'slower', `${name.toUpperCase()} in a transaction or script`, [], client)
    return isRefused
  }

  /** Judges a request in another database, which may put a key into the watched one. */
  #foreignCommand(seen: Seen): boolean {
    return seen.target?.database === this.#database && this.#refusesName(seen, [seen.target.key])
  }

  #refusesName({name, client}: Seen, keys: readonly string[]): boolean {
    const reserved = keys.find((key) => ![NO_TAG, this.#database].includes(this.#tagOf(key)))
    const what = `${name.toUpperCase()} of a key that begins with another database's tag`
    return reserved !== undefined && this.#refuse(what, [reserved], client)
  }

  #scriptCall(call: Seen): void {
    const own = this.#scripts.get(call.database)
    // After SELECT, a script's commands appear under another database than the script.
    const script =
      own?.seen.time === call.time ? own : [...this.#scripts.values()].findLast(({seen}) => seen.time === call.time)
    if (script !== undefined) script.isRefused ||= this.#refusesCall(script, call)
  }

  #refusesCall(script: Script, call: Seen): boolean {
    const {client, name, database} = script.seen
    const what = name.toUpperCase()
    if (database !== this.#database)
      return this.#uses(call) && this.#refuse(`${what} over several databases`, call.keys, client)
    if (this.#usesOther(call)) return this.#refuse(`${what} over several databases`, call.keys, client)
    if (WHOLE_DATABASE_COMMANDS.has(call.name)) return this.#refusesWhole(call.name, client)
    if (this.#refusesName(script.seen, call.keys)) return true
    const apart = script.isSlower ? null : keysApart((script.key ??= call.keys[0]), call)
    if (apart !== null) this.#note('slower', `${what} over several buckets`, apart, client)
    script.isSlower ||= apart !== null
    return false
  }

  /** True if the command uses keys of the watched database. */
  #uses({name, database, keys, target, swapped}: Seen): boolean {
    if (name === 'flushall' || target?.database === this.#database) return true
    if (name === 'swapdb') return swapped.includes(this.#database)
    return database === this.#database && (keys.length > 0 || WHOLE_DATABASE_COMMANDS.has(name))
  }

  /** True if the command uses keys of another database. */
  #usesOther({name, database, keys, target}: Seen): boolean {
    if (name === 'flushall') return database !== this.#database
    if (name === 'swapdb' || (target !== null && target.database !== this.#database)) return true
    return database !== this.#database && (keys.length > 0 || WHOLE_DATABASE_COMMANDS.has(name))
  }

  #transaction(client: string, queue: readonly Seen[], watched: readonly string[]): void {
    const used = queue.flatMap(({database, keys}) => (database === this.#database ? keys : []))
    if (queue.some((seen) => this.#uses(seen)) && queue.some((seen) => this.#usesOther(seen)))
      return this.#note('refused', 'MULTI over several databases', used, client)
    const keys = crossing([...watched, ...used])
    if (keys === null) return
    const what = watched.length > 0 ? 'WATCH and MULTI' : 'MULTI'
    const first = queue[0] ? `, beginning with ${queue[0].name.toUpperCase()}` : ''
    this.#note('slower', `${what} over several buckets${first}`, keys, client)
  }

  #tagOf(key: string): number {
    const tag = tagOf(Buffer.from(key, 'latin1'), 0, key.length)
    return tag < this.#databases ? tag : NO_TAG
  }

  #refuse(what: string, keys: readonly string[], client: string): true {
    this.#note('refused', what, keys, client)
    return true
  }

  #note(effect: Effect, what: string, keys: readonly string[], client: string): void {
    const known = this.#findings.get(what)
    if (known) known.count++
    else this.#findings.set(what, {effect, what, count: 1, keys: keys.slice(0, SHOWN_KEYS), client})
  }
}

/** Two keys that show that the command leaves the bucket of `home`; null: it stays there. */
function keysApart(home: string | undefined, {keys, loosePattern}: Seen): string[] | null {
  if (home === undefined) return null
  return loosePattern === undefined ? crossing([home, ...keys]) : [home, loosePattern]
}

/** Two of the keys that are in different buckets; null: there are none. */
function crossing(keys: readonly string[]): string[] | null {
  const bucketOf = (key: string): number => keyBucket(Buffer.from(key, 'latin1'), 0, key.length)
  const first = keys.length > 1 ? bucketOf(keys[0]!) : 0
  const other = keys.slice(1).find((key) => bucketOf(key) !== first)
  return other === undefined ? null : [keys[0]!, other]
}
