/** A value outside the keyspace, on its way to another database of this node within one command. */
import {Change, NO_EXPIRY} from '../../../record/codec.ts'
import {expireAt} from '../../storage/keyspace/node.ts'
import {STEPS_PER_KEY} from './flush.ts'
import type {Context} from '../../execution/context.ts'

export class DetachedValue {
  /** The changes that rebuild the value. */
  readonly #parts: Change[] = []
  /** The key's expiry. NO_EXPIRY for a value without parts, whose single change carries the expiry. */
  readonly #until: number
  readonly #isBlessed: boolean

  constructor(c: Context, node: number) {
    const type = c.types.of(node)
    this.#until = type.parts === null ? NO_EXPIRY : expireAt(c.keyspace.memory, node)
    this.#isBlessed = c.keyspace.blessed.has(c.bucket, node)
    c.spend?.((type.parts?.count(node) ?? 1) * STEPS_PER_KEY)
    type.each(node, new Change(), (found) => {
      const {part, partOff, partLen, value, valueOff, valueLen} = found
      const kept = Object.assign(new Change(), found)
      kept.setPart(Buffer.from(part.subarray(partOff, partOff + partLen)), 0, partLen)
      kept.setValue(Buffer.from(value.subarray(valueOff, valueOff + valueLen)), 0, valueLen)
      this.#parts.push(kept)
    })
  }

  /** Gives the value to a key that has none. */
  put({effects, keyspace}: Context, bucket: number, key: Buffer): void {
    const hash = keyspace.hash(key, 0, key.length)
    let node = 0
    for (const change of this.#parts) {
      change.setKey(key, 0, key.length)
      node = effects.apply(Object.assign(change, {bucket, hash, node}))
    }
    effects.setBlessed(bucket, node, this.#isBlessed)
    if (this.#until !== NO_EXPIRY) effects.setExpiry(bucket, node, this.#until)
  }
}
