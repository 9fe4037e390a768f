/** The base of the handles for values other than strings and hashes: a key, which may or may not exist. */
import * as commands from '../commands/commands.ts'
import type {Key} from '../routing/key-bucket.ts'
import type {CallOptions} from '../options.ts'
import type {Router} from '../routing/router.ts'

export abstract class KvValue {
  /** Where it lives. */
  readonly key: Key
  protected readonly router: Router

  /** Use the method of the client. */
  constructor(router: Router, key: Key) {
    this.router = router
    this.key = key
  }

  /** All of it is gone after so many milliseconds. False if it is not there. */
  expire(ttlMs: number, options?: CallOptions): Promise<boolean> {
    return this.router.run(() => commands.expire(this.key, ttlMs), options)
  }

  /** Milliseconds until it is gone; Infinity if it stays, null if it is not there. */
  ttl(options?: CallOptions): Promise<number | null> {
    return this.router.run(() => commands.ttl(this.key), options)
  }

  /** Takes its expiry away; false if it had none. */
  persist(options?: CallOptions): Promise<boolean> {
    return this.router.run(() => commands.persist(this.key), options)
  }

  /** Deletes all of it; false if it was not there. */
  async clear(options?: CallOptions): Promise<boolean> {
    return (await this.router.run(() => commands.remove([this.key]), options)) > 0
  }
}
