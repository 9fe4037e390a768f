/** Picks random fields of a hash, each with nearly the same probability. Expired fields are deleted, not returned. */
import {Change} from '../../../record/codec.ts'
import {isLarge} from '../../storage/keyspace/node.ts'
import {expireField} from '../../storage/types/hash/field-expiry.ts'
import type {Context} from '../../execution/context.ts'
import type {DataPort} from '../../execution/ports.ts'
import type {PartVisitor} from '../../storage/types/type.ts'

/** Expired fields met before a pick gives up. */
const EXPIRED_MAX = 1000

export class FieldPicker {
  readonly #engine: DataPort
  readonly #bucket: number
  readonly #key: Buffer
  readonly #hash: number
  readonly #now: number
  readonly #field = new Change()

  /** Of the map that is key argument 1. */
  constructor(c: Context) {
    this.#engine = c.engine
    this.#bucket = c.bucket
    this.#key = c.copy(1)
    this.#hash = c.hash
    this.#now = c.expiredAt
  }

  readonly #chance = (): number => this.#engine.chance()

  /** Visits a field; false if there is none, or after so many expired ones. */
  pick(visit: PartVisitor, expiredMax = EXPIRED_MAX): boolean {
    const {keyspace, effects} = this.#engine
    let map = keyspace.find(this.#bucket, this.#hash, this.#key, 0, this.#key.length)
    const field = this.#field
    for (let expired = 0; map !== 0 && expired < expiredMax; expired++) {
      this.#read(map)
      if (field.at > this.#now) {
        visit(field)
        return true
      }
      const dead = Buffer.from(field.part.subarray(field.partOff, field.partOff + field.partLen))
      map = expireField(effects, effects.keyspace.types.maps, this.#bucket, map, dead, 0, dead.length)
    }
    return false
  }

  #read(map: number): void {
    const {keyspace} = this.#engine
    const {maps} = keyspace.types
    if (isLarge(keyspace.memory, map)) maps.readRandom(map, this.#chance, this.#field)
    else maps.readPacked(map, Math.floor(this.#chance() * maps.count(map)), this.#field)
  }
}
