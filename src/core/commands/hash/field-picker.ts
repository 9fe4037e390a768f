/** Picks random fields of a hash, each with nearly the same probability. Expired fields are deleted, not returned. */
import {Change} from '../../../record/codec.ts'
import {isLarge} from '../../storage/keyspace/node.ts'
import {expirePart} from '../../storage/types/part-expiry.ts'
import type {Context} from '../../execution/context.ts'
import type {DataPort} from '../../execution/ports.ts'
import type {PartVisitor} from '../../storage/types/type.ts'

/** Expired fields met before a pick gives up. */
const EXPIRED_MAX = 1000

export class FieldPicker {
  readonly #engine: DataPort
  readonly #bucket: number
  readonly #key: Buffer
  readonly #hashCode: number
  readonly #now: number
  readonly #field = new Change()

  /** Picks from the hash in argument 1. */
  constructor(c: Context) {
    this.#engine = c.engine
    this.#bucket = c.bucket
    this.#key = c.copy(1)
    this.#hashCode = c.hash
    this.#now = c.expiredAt
  }

  readonly #chance = (): number => this.#engine.chance()

  /** Visits a random field. False if there is none, or after `expiredMax` expired ones. */
  pick(visit: PartVisitor, expiredMax = EXPIRED_MAX): boolean {
    const {keyspace, effects} = this.#engine
    let hash = keyspace.find(this.#bucket, this.#hashCode, this.#key, 0, this.#key.length)
    const field = this.#field
    for (let expired = 0; hash !== 0 && expired < expiredMax; expired++) {
      this.#read(hash)
      if (field.at > this.#now) {
        visit(field)
        return true
      }
      const dead = Buffer.from(field.part.subarray(field.partOff, field.partOff + field.partLen))
      hash = expirePart(effects, effects.keyspace.types.hashes, this.#bucket, hash, dead, 0, dead.length)
    }
    return false
  }

  #read(hash: number): void {
    const {keyspace} = this.#engine
    const {hashes} = keyspace.types
    if (isLarge(keyspace.memory, hash)) hashes.readRandom(hash, this.#chance, this.#field)
    else hashes.readPacked(hash, Math.floor(this.#chance() * hashes.count(hash)), this.#field)
  }
}
