/** Reads the lines of MONITOR, and finds the requests that a spread database would refuse or split (protocol/spread-rules.ts). It does no I/O. */
import {keyBucket} from '../../base/crc16.ts'
import {NO_TAG, tagOf} from '../../base/database-tag.ts'
import {keyPlaces, keysAt} from '../../client/commands/key-positions.ts'
import {SPLIT_COMMANDS, WHOLE_DATABASE_COMMANDS} from '../../protocol/spread-rules.ts'

/** `needs-setting`: refused, unless `spread-transactions` is `split`, and then not atomic. */
const EFFECTS = ['refused', 'needs-setting', 'not-atomic'] as const
export type Effect = (typeof EFFECTS)[number]

export interface TrafficFinding {
  readonly effect: Effect
  /** Such as `RENAME over several buckets`. */
  readonly what: string
  count: number
  /** The first one's keys, in Latin-1. */
  readonly keys: readonly string[]
  readonly client: string
}

interface Seen {
  readonly name: string
  readonly keys: readonly string[]
  /** Of a script: the commands that it has called. */
  readonly calls: readonly Seen[]
}

const LINE = /^[\d.]+ \[(\d+) (.+?)\] (".*)$/s
const WORD = /"((?:[^"\\]|\\.)*)"/gs
const ESCAPES: Readonly<Record<string, string>> = {n: '\n', r: '\r', t: '\t', a: '\x07', b: '\b'}
const SCRIPTS = /^(eval|evalsha|fcall)(_ro)?$/
const SHOWN_KEYS = 2
/** Of clients with an open transaction or watched keys. One that disconnects in between is never heard of again. */
const CLIENTS_MAX = 100_000

export class Traffic {
  requests = 0
  readonly #database: number
  readonly #databases: number
  readonly #findings = new Map<string, TrafficFinding>()
  readonly #open = new Map<string, {watched: string[]; queue: Seen[] | null}>()
  /** kv shows the calls of a script before the script. */
  readonly #calls: Seen[] = []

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
    const [, database, client, rest] = LINE.exec(line) ?? []
    if (Number(database) !== this.#database) return
    const words = Array.from(rest!.matchAll(WORD), ([, text]) => unescaped(text!))
    const name = words[0]!.toLowerCase()
    const keys = keysAt(keyPlaces(name), words.length, (i) => words[i]!).flatMap((i) => words[i] ?? [])
    if (/^(sort|georadius)/.test(name)) keys.push(...namedByOptions(words))
    if (client === 'lua') return void this.#calls.push({name, keys, calls: []})
    this.requests++
    this.#request(client!, {name, keys, calls: SCRIPTS.test(name) ? this.#calls.splice(0) : []})
  }

  /** A key that the database holds. */
  takeStored(key: string): void {
    if (this.#tagOf(key) !== NO_TAG) this.#note('refused', "a stored key that begins with a database's tag", [key], '')
  }

  #request(client: string, seen: Seen): void {
    const {name, keys} = seen
    if (this.#open.size > CLIENTS_MAX) this.#open.clear()
    const open = this.#open.get(client) ?? {watched: [], queue: null}
    if (name === 'watch') open.watched.push(...keys)
    if (name === 'watch' || name === 'multi') this.#open.set(client, {...open, queue: name === 'multi' ? [] : null})
    else if (name === 'exec' && open.queue) this.#transaction(client, open.queue, open.watched)
    else open.queue?.push(seen)
    if (/^(exec|discard|unwatch|reset)$/.test(name)) this.#open.delete(client)
    this.#command(client, seen, open.queue !== null)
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
    const keys = crossing([...watched, ...queue.flatMap((seen) => seen.keys)])
    if (keys === null) return
    if (watched.length > 0) return this.#note('refused', 'WATCH and MULTI over several buckets', keys, client)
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
