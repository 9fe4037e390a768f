/**
 * Writes a Bloom filter to another server, and compares it there. The commands are `DEL key`, `BF.LOADCHUNK key cursor
 * chunk` ..., `PEXPIREAT key ms`.
 */
import {REPLAY_CHUNK_BYTES_MAX} from '../../../../constants.ts'
import {encodeHead, totalOf} from '../../../../rdb/bloom-head.ts'
import {NO_EXPIRY} from '../../../../record/layout.ts'
import {BLOOM_TYPE_NAME} from '../../../../base/modules.ts'
import type {Compared, Dialogue, ForeignType, OwnKey, Written} from '../foreign.ts'
import type {BloomStore} from './bloom-store.ts'

export class ForeignBloom implements ForeignType {
  readonly countedAs = 'filters'
  readonly #store: BloomStore

  constructor(store: BloomStore) {
    this.#store = store
  }

  *write({key, node, expireAt}: OwnKey): Dialogue<Written> {
    const head = this.#store.head(node)
    const written = {isWritten: head !== null, bytes: key.length, fields: 0, expiredFields: 0, leftOut: []}
    // Probe first: a server without Bloom filters rejects this read, before the DEL can delete its key.
    yield ['BF.EXISTS', key, '']
    yield ['DEL', key]
    if (head === null) return written
    let cursor = 1
    yield ['BF.LOADCHUNK', key, cursor, encodeHead(head)]
    for (const chunk of this.#chunks(node)) yield ['BF.LOADCHUNK', key, (cursor += chunk.length), chunk]
    if (expireAt !== NO_EXPIRY) yield ['PEXPIREAT', key, expireAt]
    return {...written, bytes: key.length + totalOf(head, 'bytes')}
  }

  *compare({key, node}: OwnKey): Dialogue<Compared> {
    const head = this.#store.head(node)
    if (head === null) return {isThere: false}
    const isThere = true
    if (String(yield ['TYPE', key]) !== BLOOM_TYPE_NAME) return {difference: 'it is not a Bloom filter', isThere}
    const [items, wanted] = [Number(yield ['BF.CARD', key]), totalOf(head, 'items')]
    if (items !== wanted) return {difference: `it has ${items} items, not ${wanted}`, isThere}
    let cursor = 1
    let found: Buffer = Buffer.alloc(0)
    for (const chunk of this.#chunks(node)) {
      // The other server's chunks may be longer than kv's.
      if (found.length < chunk.length) [, found] = (yield ['BF.SCANDUMP', key, cursor]) as [unknown, Buffer]
      if (!found.subarray(0, chunk.length).equals(chunk)) return {difference: 'it has other bits', isThere}
      found = found.subarray(chunk.length)
      cursor += chunk.length
    }
    return {isThere}
  }

  weight(node: number): number {
    const head = this.#store.head(node)
    return head === null ? 0 : Math.min(REPLAY_CHUNK_BYTES_MAX, totalOf(head, 'bytes'))
  }

  *#chunks(node: number): Generator<Buffer> {
    for (const [layer, {bytes}] of this.#store.head(node)!.layers.entries()) {
      for (let at = 0; at < bytes;) {
        const chunk = this.#store.chunk(node, layer, at, bytes)
        at += chunk.length
        yield chunk
      }
    }
  }
}
