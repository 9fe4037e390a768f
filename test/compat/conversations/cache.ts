/** The client-side cache that a careful library would keep for one connection. It holds the replies to GET. */
import type {Reply} from '../../support/resp-split.ts'
import type {Request, Word} from './step.ts'

export class Cache {
  readonly entries = new Map<string, 'value' | 'nil'>()
  /** The words of CLIENT TRACKING ON, or none. */
  #options: readonly Word[] = []
  /** The last request was a successful CLIENT CACHING. */
  #isExcepted = false
  /** Keys that no invalidation has named since their GET was sent. */
  readonly #requested = new Set<Word>()

  /** Whether each invalidation has a determined place between the replies. */
  get isOrdered(): boolean {
    return !this.#options.includes('REDIRECT') && !this.#options.includes('BCAST')
  }

  sent({words}: Request): void {
    if (words[0] === 'GET') this.#requested.add(words[1]!)
    else this.#dropOwn(words)
  }

  answered({words}: Request, reply: Reply): void {
    const [name, argument] = words as string[]
    const isOk = reply.type === '+'
    if (name === 'RESET' || (argument === 'TRACKING' && isOk)) {
      this.#options = words[2] === 'ON' ? words : []
      this.entries.clear()
    } else if (name === 'GET' && (reply.type === '$' || reply.type === 'null') && this.#mayKeep(argument!))
      this.entries.set(argument!, reply.type === '$' ? 'value' : 'nil')
    else if (name !== 'GET') this.#dropOwn(words)
    this.#isExcepted = argument === 'CACHING' && isOk
  }

  /**
   * With NOLOOP a client gets no invalidation for its own writes, so it drops the keys of its other requests itself.
   */
  #dropOwn(words: readonly Word[]): void {
    if (!this.#options.includes('NOLOOP')) return
    if (words[0] === 'FLUSHDB') this.entries.clear()
    for (const word of words) this.entries.delete(word as string)
  }

  /** Without a key, all keys are dropped. */
  invalidate(key: string | undefined): void {
    for (const keys of [this.entries, this.#requested]) {
      if (key === undefined) keys.clear()
      else keys.delete(key)
    }
  }

  #mayKeep(key: string): boolean {
    const options = this.#options
    if (options.length === 0 || (!this.isOrdered && !this.#requested.has(key))) return false
    if (options.includes('BCAST')) return key.startsWith(options[options.indexOf('PREFIX') + 1] as string)
    return options.includes('OPTIN') === this.#isExcepted
  }
}
