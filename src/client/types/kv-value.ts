/** The base of the handles for values other than strings and hashes: a key, which may or may not exist. */
import * as commands from '../commands/commands.ts'
import type {Key} from '../routing/key-bucket.ts'
import type {CallOptions} from '../options.ts'
import type {Router} from '../routing/router.ts'

export abstract class KvValue {
  /** The key of the value. */
  readonly key: Key
  protected readonly router: Router

  /** Use the method of the client. */
  constructor(router: Router, key: Key) {
    this.router = router
    this.key = key
  }

  /** Sets the key's time to live in milliseconds. False if the key does not exist. */
  expire(ttlMs: number, options?: CallOptions): Promise<boolean> {
    return this.router.run(() => commands.expire(this.key, ttlMs), options)
  }

  /** The key's remaining time to live in milliseconds; Infinity if it has no expiry, null if it does not exist. */
  ttl(options?: CallOptions): Promise<number | null> {
    return this.router.run(() => commands.ttl(this.key), options)
  }

  /** Removes the key's expiry; false if it had none. */
  persist(options?: CallOptions): Promise<boolean> {
    return this.router.run(() => commands.persist(this.key), options)
  }

  /** Deletes the key; false if it did not exist. */
  async clear(options?: CallOptions): Promise<boolean> {
    return (await this.router.run(() => commands.remove([this.key]), options)) > 0
  }
}
