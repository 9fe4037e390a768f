/**
 * Reads the lines of MONITOR, and finds the requests that a spread database would treat differently
 * (protocol/spread-rules.ts). It does no I/O.
 */
import {keyBucket} from '../../base/crc16.ts'
import {NO_TAG, tagOf} from '../../base/database-tag.ts'
import {keyPlaces, keysAt} from '../../client/commands/key-positions.ts'
import {
  SPLIT_ARGUMENTS_MAX,
  SPLIT_COMMANDS,
  WAKING_COMMANDS,
  WHOLE_DATABASE_COMMANDS,
} from '../../protocol/spread-rules.ts'

/**
 *   needs-setting   refused, unless `spread-transactions` is `split`, and then not atomic
 *   reordered       other clients may see the request take effect before the one that was pipelined in front of it
 *   slower          the request keeps its order, and so waits for the one in front of it
 */
const EFFECTS = ['refused', 'needs-setting', 'not-atomic', 'reordered', 'slower'] as const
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

interface Seen {
  readonly name: string
  readonly keys: readonly string[]
  readonly argumentCount: number
  /** The request has keys in another database, or moves one there. */
  readonly leavesDatabase: boolean
  /** For a script: the commands that it has called. */
  readonly calls: readonly Seen[]
}

const LINE = /^([\d.]+) \[(\d+) (.+?)\] (".*)$/s
const WORD = /"((?:[^"\\]|\\.)*)"/gs
const ESCAPES: Readonly<Record<string, string>> = {n: '\n', r: '\r', t: '\t', a: '\x07', b: '\b'}
const SCRIPTS = /^(eval|evalsha|fcall)(_ro)?$/
/** The commands without keys that a split transaction may have. */
const SPLIT_WITHOUT_KEYS = /^(s?publish|ping|echo|time|lolwut|wait|waitaof)$/
/** These see or change all buckets, one master after the other. */
const NOT_AT_ONCE = /^(keys|dbsize|flushdb|flushall)$/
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
  /** kv shows the calls of a script before the script. */
  readonly #calls: Seen[] = []
  /** The last request with keys. A node gives all requests of one socket read the same time. */
  #last: {readonly time: string; readonly client: string; readonly seen: Seen} | null = null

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
    const [, time, database, client, rest] = LINE.exec(line) ?? []
    if (client === undefined) return
    const isHere = Number(database) === this.#database
    const words = Array.from(rest!.matchAll(WORD), ([, text]) => unescaped(text!))
    const name = words[0]!.toLowerCase()
    const keys = keysOf(name, words)
    const movesKey = name === 'move' || (name === 'copy' && words.slice(3).some((word) => /^db$/i.test(word)))
    const leavesDatabase = isHere ? movesKey : keys.length > 0
    const calls = SCRIPTS.test(name) ? this.#calls.splice(0) : []
    const seen = {name, keys: isHere ? keys : [], argumentCount: words.length, leavesDatabase, calls}
    if (client === 'lua') return void this.#calls.push(seen)
    const isQueued = this.#followTransaction(client, seen)
    if (!isHere) return
    this.requests++
    this.#command(client, seen, isQueued)
    if (!isQueued && keys.length > 0 && name !== 'watch') this.#pipelined(time!, client, seen)
    else this.#last = null
  }

  /** Checks the name of a key that is stored in the database. */
  takeStored(key: string): void {
    if (this.#tagOf(key) !== NO_TAG) this.#note('refused', "a stored key that begins with a database's tag", [key], '')
  }

  /** True if the request is part of a transaction. */
  #followTransaction(client: string, seen: Seen): boolean {
    const {name, keys} = seen
    if (this.#open.size > CLIENTS_MAX) this.#open.clear()
    const open = this.#open.get(client) ?? {watched: [], queue: null}
    if (name === 'watch') open.watched.push(...keys)
    if (name === 'watch' || name === 'multi') this.#open.set(client, {...open, queue: name === 'multi' ? [] : null})
    else if (name === 'exec' && open.queue) this.#transaction(client, open.queue, open.watched)
    else open.queue?.push(seen)
    if (/^(exec|discard|unwatch|reset)$/.test(name)) this.#open.delete(client)
    return open.queue !== null
  }

  #pipelined(time: string, client: string, seen: Seen): void {
    const last = this.#last
    this.#last = {time, client, seen}
    if (last?.time !== time || last.client !== client) return
    const keys = crossing([last.seen.keys[0]!, seen.keys[0]!])
    if (keys === null) return
    const what = `${seen.name.toUpperCase()} right behind a request for another bucket`
    this.#note(WAKING_COMMANDS.has(seen.name) ? 'slower' : 'reordered', what, keys, client)
  }

  #command(client: string, {name, keys, calls}: Seen, isQueued: boolean): void {
    const used = [...keys, ...calls.flatMap((call) => call.keys)]
    const reserved = used.find((key) => ![NO_TAG, this.#database].includes(this.#tagOf(key)))
    const whole = [...(isQueued ? [name] : []), ...calls.map((call) => call.name)].find((one) =>
      WHOLE_DATABASE_COMMANDS.has(one),
    )
    const what = name.toUpperCase()
    if (reserved !== undefined)
      this.#note('refused', `${what} of a key that begins with another database's tag`, [reserved], client)
    else if (whole !== undefined) this.#note('refused', `${whole.toUpperCase()} in a transaction or script`, [], client)
    else if (calls.some((call) => call.leavesDatabase))
      this.#note('refused', `${what} over several databases`, used, client)
    else if (NOT_AT_ONCE.test(name)) this.#note('not-atomic', `${what} over all buckets`, [], client)
    else if (keys.length === 0 && used.length > 0)
      this.#note('refused', `${what} that uses keys and declares none`, used, client)
    else if (crossing(used) !== null)
      this.#note(
        SPLIT_COMMANDS.has(name) ? 'not-atomic' : 'refused',
        `${what} over several buckets`,
        crossing(used)!,
        client,
      )
  }

  #transaction(client: string, queue: readonly Seen[], watched: readonly string[]): void {
    const used = queue.flatMap((seen) => seen.keys)
    if (used.length > 0 && queue.some((seen) => seen.leavesDatabase))
      return this.#note('refused', 'MULTI over several databases', used, client)
    const keys = crossing([...watched, ...used])
    if (keys === null) return
    if (watched.length > 0) return this.#note('refused', 'WATCH and MULTI over several buckets', keys, client)
    const unsplit = queue.find(
      ({name, keys}) => keys.length === 0 && !SPLIT_WITHOUT_KEYS.test(name) && !SCRIPTS.test(name),
    )
    if (unsplit)
      return this.#note('refused', `MULTI over several buckets with ${unsplit.name.toUpperCase()}`, keys, client)
    if (queue.reduce((sum, {argumentCount}) => sum + argumentCount, 0) > SPLIT_ARGUMENTS_MAX)
      return this.#note(
        'refused',
        `MULTI over several buckets with over ${SPLIT_ARGUMENTS_MAX} arguments`,
        keys,
        client,
      )
    this.#note(
      'needs-setting',
      `MULTI over several buckets, beginning with ${queue[0]!.name.toUpperCase()}`,
      keys,
      client,
    )
  }

  #tagOf(key: string): number {
    const tag = tagOf(Buffer.from(key, 'latin1'), 0, key.length)
    return tag < this.#databases ? tag : NO_TAG
  }

  #note(effect: Effect, what: string, keys: readonly string[], client: string): void {
    const known = this.#findings.get(what)
    if (known) known.count++
    else this.#findings.set(what, {effect, what, count: 1, keys: keys.slice(0, SHOWN_KEYS), client})
  }
}

function keysOf(name: string, words: readonly string[]): string[] {
  // On the standalone port a sharded channel belongs to no bucket.
  if (/^s(publish|(un)?subscribe)$/.test(name)) return []
  const keys = keysAt(keyPlaces(name), words.length, (i) => words[i]!).flatMap((i) => words[i] ?? [])
  return /^(sort|georadius)/.test(name) ? [...keys, ...namedByOptions(words)] : keys
}

/** Two of the keys that are in different buckets; null: there are none. */
function crossing(keys: readonly string[]): string[] | null {
  const bucketOf = (key: string): number => keyBucket(Buffer.from(key, 'latin1'), 0, key.length)
  const first = keys.length > 1 ? bucketOf(keys[0]!) : 0
  const other = keys.slice(1).find((key) => bucketOf(key) !== first)
  return other === undefined ? null : [keys[0]!, other]
}

/** The destination of STORE, and the patterns of SORT. */
function namedByOptions(words: readonly string[]): string[] {
  const isKey = (word: string, option: string): boolean =>
    /^store/i.test(option) || (/^(by|get)$/i.test(option) && word.includes('*'))
  return words.filter((word, i) => i > 2 && isKey(word, words[i - 1]!))
}

function unescaped(text: string): string {
  return text.replace(/\\(?:x(..)|(.))/gs, (_, hex: string | undefined, one: string) =>
    hex === undefined ? (ESCAPES[one] ?? one) : String.fromCharCode(Number.parseInt(hex, 16)),
  )
}
