/** A Lua script. It is called by its SHA-1, and its source is sent if a node does not know it. */
import {sha1} from '../../base/native/sha1.ts'
import {typedCommand} from '../commands/command.ts'
import {ClientError, ReplyError} from '../errors.ts'
import {asKeys, type Key} from '../routing/key-bucket.ts'
import type {CallOptions} from '../options.ts'
import type {KvReply} from '../protocol/plain-reply.ts'
import type {Router} from '../routing/router.ts'
import type {Argument} from '../../resp/request-encoder.ts'

export interface ScriptOptions {
  /** The node rejects any write by the script, so the client may retry it like a read. */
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
   * Runs the script with these KEYS, which must be in one bucket, and ARGV. Resolves to the script's result. An error
   * in the script is thrown, with the outcome `maybe` if the script may have written before it.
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

  /** Loads the script into the cluster without running it, which finds syntax errors early. */
  async load(options?: CallOptions): Promise<void> {
    await this.#router.run(() => typedCommand(['SCRIPT', 'LOAD', this.#source], true), {...options, idempotent: true})
  }
}
