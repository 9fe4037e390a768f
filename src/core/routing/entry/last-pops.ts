/**
 * The elements that were last popped for the blocked clients of proxies. A proxy pushes an element back under its
 * client's own login. If that is refused, for lack of permission or memory, it has the node do it (KVBATCH PUTBACK).
 * The node pushes only what it has seen popped for that connection, and only once.
 */
import {crc32} from 'node:zlib'
import {DATABASE_PATIENCE_MS} from '../../../constants.ts'
import {putBackRequest, type PutBack} from './put-back.ts'
import type {Session} from '../../execution/session/session.ts'

/** A proxy asks within its timeout for a write, or not at all. */
const KEPT_MS = 2 * DATABASE_PATIENCE_MS

interface Pop {
  readonly database: number
  readonly putBack: PutBack
  readonly reply: Buffer
  /** Monotonic ms. */
  readonly at: number
}

export class LastPops {
  /** By the token of the proxy's connection, oldest first. */
  readonly #pops = new Map<string, Pop>()

  /** Keeps the reply, which must not change afterwards. */
  note({proxyToken, database}: Session, putBack: PutBack, reply: Buffer, now: number): void {
    this.#pops.delete(proxyToken!)
    this.#pops.set(proxyToken!, {database, putBack, reply, at: now})
  }

  /** Returns the write that undoes the connection's last pop, if the reply to that pop had this checksum. */
  take(token: string, checksum: number): {readonly database: number; readonly args: (string | Buffer)[]} | null {
    const pop = this.#pops.get(token)
    if (pop === undefined || crc32(pop.reply) !== checksum) return null
    this.#pops.delete(token)
    const args = putBackRequest(pop.putBack, pop.reply)
    return args && {database: pop.database, args}
  }

  tick(now: number): void {
    for (const [token, {at}] of this.#pops) {
      if (now - at < KEPT_MS) return
      this.#pops.delete(token)
    }
  }
}
