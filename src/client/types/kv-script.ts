/** A Lua script. It is called by its SHA-1, and its source is sent if a node does not know it. */
import {sha1} from '../../base/sha1.ts'
import {typedCommand} from '../commands/command.ts'
import {ClientError, ReplyError} from '../errors.ts'
import {asKeys, type Key} from '../routing/key-bucket.ts'
import type {Argument} from '../protocol/encoder.ts'
import type {CallOptions} from '../options.ts'
import type {KvReply} from '../protocol/plain-reply.ts'
import type {Router} from '../routing/router.ts'

export interface ScriptOptions {
  /** The node refuses its writes, so the client may repeat it as it does any read. */
  readonly readOnly?: boolean
}

export interface ScriptCallOptions extends CallOptions {
  /** Strings of the result come as buffers, not as text. */
  readonly buffers?: boolean
}

export class KvScript {
  /** 40 hex digits. */
  readonly sha: string
  readonly #router: Router
  readonly #source: Buffer
  readonly #suffix: string

  /** Use `client.script`. */
  constructor(router: Router, source: string | Uint8Array, {readOnly = false}: ScriptOptions = {}) {
    if (typeof source !== 'string' && !(source instanceof Uint8Array)) {
      throw new ClientError('E_USAGE', 'none', `The source of a script is text or bytes, not ${typeof source}.`)
    }
    this.#router = router
    this.#source = Buffer.from(source)
    this.#suffix = readOnly ? '_RO' : ''
    this.sha = sha1(this.#source)
  }

  /**
   * Runs it with these KEYS, all of one bucket, and ARGV; resolves to what it returns. Its errors are thrown, with the
   * outcome `maybe` if it may have written before.
   */
  async run(
    keys: Key | readonly Key[] = [],
    args: readonly Argument[] = [],
    options?: ScriptCallOptions,
  ): Promise<KvReply> {
    const list = asKeys(keys)
    const send = (name: string, script: Argument): Promise<KvReply> =>
      this.#router.run(
        () => typedCommand([name + this.#suffix, script, list.length, ...list].concat(args), options?.buffers !== true),
        options,
      )
    try {
      return await send('EVALSHA', this.sha)
    } catch (error) {
      if (error instanceof ReplyError && error.word === 'NOSCRIPT') return send('EVAL', this.#source)
      throw error
    }
  }

  /** Makes it known to the cluster, and so finds a syntax error, before it is first run. */
  async load(options?: CallOptions): Promise<void> {
    await this.#router.run(() => typedCommand(['SCRIPT', 'LOAD', this.#source], true), {...options, idempotent: true})
  }
}
