/**
 * The settings of a client's connection: login, protocol, database and the like. Only commands that succeeded are kept,
 * and they are repeated on the next node connection.
 */
import {DEFAULT_USER} from '../../base/user-names.ts'
import {encodeRequest} from '../../resp/request-encoder.ts'
import type {LaneState} from '../../protocol/proxy-talk.ts'

/** The limit for stored setting commands. Each tracking PREFIX and each capability may add one. */
const KEPT_MAX = 256
const TRACKING = 'tracking '

type Words = readonly string[]

export class Settings {
  database = 0
  protocol: 2 | 3 = 2
  /** `redirected` means that the invalidations go to another connection, which the proxy cannot write to. */
  tracking: 'off' | 'on' | 'redirected' = 'off'
  /** The arguments of CLIENT CACHING, until the command that it applies to is answered. */
  caching: Words | null = null
  /** True if the client has more than KEPT_MAX settings, so that a new connection cannot get all of them. */
  isIncomplete = false
  /** True if a node has accepted the client without a login. */
  wasLetIn = false
  /** Incremented with each change of the settings. */
  version = 0
  #login: Words | null = null
  /** The client name that HELLO SETNAME has set. It is restored with HELLO too, which needs no permission. */
  #helloName: string | null = null
  #others: Map<string, Words> | null = null

  get hasLogin(): boolean {
    return this.#login !== null
  }

  /** The name of the client's user, in Latin-1. */
  get user(): string {
    return this.#login?.[1] ?? DEFAULT_USER
  }

  get isNoEvict(): boolean {
    return this.#others?.get('client|no-evict')?.[2]?.toUpperCase() === 'ON'
  }

  /** Returns the state with which a lane is opened. `node` is the id of the client's own node. */
  laneState(node: string): LaneState {
    const {database, protocol, user} = this
    const name = this.#others?.get('client|setname')?.[2] ?? this.#helloName ?? ''
    const isNoTouch = this.#others?.get('client|no-touch')?.[2]?.toUpperCase() === 'ON'
    return {node, database, protocol, name, isNoTouch, user, password: this.#login?.[2] ?? null}
  }

  /** Returns the requests that restore these settings on a new connection. The login comes first. */
  requests(): Buffer[] {
    const name = this.#helloName === null ? [] : ['SETNAME', this.#helloName]
    const all = [
      this.#login,
      this.protocol === 3 || name.length > 0 ? ['HELLO', String(this.protocol), ...name] : null,
      this.database === 0 ? null : ['SELECT', String(this.database)],
      ...(this.#others?.values() ?? []),
      this.caching,
    ]
    return all.flatMap((words) => (words ? encodeRequest(words.map((word) => Buffer.from(word, 'latin1'))) : []))
  }

  /** Records a setting command that a node has accepted. `name` is the command's name. */
  apply(name: string, words: Words): void {
    this.version++
    if (name === 'auth') this.#login = words.length === 2 ? ['AUTH', DEFAULT_USER, words[1]!] : words
    else if (name === 'hello') this.#hello(words)
    else if (name === 'select') this.database = Number(words[1])
    else if (name === 'client|caching') this.caching = words
    else if (name === 'client|tracking') this.#track(words)
    else if (name === 'client|setinfo' || name === 'client|capa')
      this.#keep(`${name} ${words[2]!.toLowerCase()}`, words)
    else this.#keep(name === 'readwrite' ? 'readonly' : name, words)
  }

  /** Restores the defaults, for RESET. */
  clear(): void {
    this.version++
    this.database = 0
    this.protocol = 2
    this.tracking = 'off'
    this.isIncomplete = false
    this.caching = this.#login = this.#helloName = this.#others = null
  }

  stopTracking(): void {
    for (const key of this.#others?.keys() ?? []) if (key.startsWith(TRACKING)) this.#others!.delete(key)
    this.tracking = 'off'
    this.caching = null
  }

  #hello(words: Words): void {
    if (words.length > 1) this.protocol = words[1] === '3' ? 3 : 2
    for (let i = 2; i < words.length; i++) {
      if (words[i]!.toUpperCase() === 'AUTH') this.#login = ['AUTH', words[++i]!, words[++i]!]
      else {
        this.#helloName = words[++i]!
        this.#others?.delete('client|setname')
      }
    }
  }

  #track(words: Words): void {
    if (words[2]!.toUpperCase() === 'OFF') return this.stopTracking()
    this.tracking = 'on'
    for (let i = 3; i < words.length; i++) {
      const word = words[i]!.toUpperCase()
      if (word === 'REDIRECT') this.tracking = 'redirected'
      else if (word === 'PREFIX') i++
    }
    this.#keep(TRACKING + words.join(' '), words)
  }

  #keep(key: string, words: Words): void {
    const others = (this.#others ??= new Map())
    others.delete(key)
    if (others.size < KEPT_MAX) others.set(key, words)
    else this.isIncomplete = true
  }
}
