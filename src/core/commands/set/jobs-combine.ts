/** Jobs that combine several sets, and return, count or store the result. */
import {Change} from '../../../record/codec.ts'
import {EVENT_GENERIC, EVENT_SET} from '../../storage/changes/events.ts'
import {LongReply} from '../../execution/waiting/long-reply.ts'
import {OP_DELETE} from '../../../record/op.ts'
import {CombinedSets} from '../../storage/types/set/combined-sets.ts'
import type {Source} from '../../storage/types/set/combined-sets.ts'
import type {Context} from '../../execution/context.ts'
import type {DataPort} from '../../execution/ports.ts'
import type {Job} from '../../execution/waiting/parking.ts'
import type {PartVisitor} from '../../storage/types/type.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'

/** So many members are stored one by one, which packs them; of more the large set that was built takes the place. */
const PACKED_MAX = 512
const SLOT_COST = 0.25
const RECORD_COST = 0.5

/** Gives the members. */
export class GiveJob implements Job {
  readonly bucket: number
  readonly isReadOnly: boolean
  isDone = false
  readonly #sets: CombinedSets
  readonly #reply: LongReply
  #given = 0

  constructor(c: Context, sets: CombinedSets) {
    this.bucket = c.bucket
    this.#sets = sets
    // Who keeps something must get to the end, to let go of it.
    this.isReadOnly = !sets.isKeeping
    this.#reply = new LongReply(c.session.proto)
  }

  step(budget: number): number {
    const cost = this.#sets.step(budget, this.#give)
    if (this.#sets.isDone) {
      this.isDone = true
      this.#sets.drop()
      this.#reply.begin((out) => out.set(this.#given))
    }
    return budget - cost
  }

  reply(out: ReplyWriter): void {
    this.#reply.give(out)
  }

  pieces(): readonly Buffer[] | null {
    return this.#reply.pieces
  }

  cancel(): void {
    this.#sets.drop()
  }

  readonly #give: PartVisitor = ({part, partOff, partLen}) => {
    this.#given++
    this.#reply.out.bulk(part, partOff, partLen)
    this.#reply.flush()
  }
}

/** Counts the members of an intersection, up to a limit. */
export class CountJob implements Job {
  readonly bucket: number
  readonly isReadOnly = true
  isDone = false
  readonly #sets: CombinedSets
  readonly #limit: number
  #count = 0

  constructor(c: Context, sets: CombinedSets, limit: number) {
    this.bucket = c.bucket
    this.#sets = sets
    this.#limit = limit
  }

  step(budget: number): number {
    const cost = this.#sets.step(budget, () => {
      if (++this.#count === this.#limit) this.#sets.stop()
    })
    this.isDone = this.#sets.isDone
    return budget - cost
  }

  reply(out: ReplyWriter): void {
    out.integer(this.#count)
  }

  pieces(): readonly Buffer[] {
    return []
  }
}

/**
 * Makes the key that is argument 1 the set of the members. It is built beside what is there; then its records are written, and in the last step it takes its place.
 */
export class StoreJob implements Job {
  readonly bucket: number
  readonly isReadOnly = false
  isDone = false
  readonly #engine: DataPort
  readonly #event: string
  readonly #sets: CombinedSets
  /** Names the key; then it is what is being done to it. */
  readonly #change = new Change()
  /** The large set that is to take the place, while its records are written. */
  #value = 0
  #cursor = 0
  #count = 0
  #cost = 0

  constructor(c: Context, how: number, sources: readonly Source[], event: string) {
    const key = c.copy(1)
    this.bucket = c.bucket
    this.#engine = c.engine
    this.#event = event
    this.#change.bucket = c.bucket
    this.#change.hash = c.keyspace.hash(key, 0, key.length)
    this.#change.setKey(key, 0, key.length)
    this.#sets = new CombinedSets(c.keyspace, c.bucket, how, sources, this.#change)
  }

  step(budget: number): number {
    if (this.#value !== 0) return this.#write(budget)
    const cost = this.#sets.step(budget, this.#count1)
    if (this.#sets.isDone) this.#endOfWalk()
    return budget - cost
  }

  reply(out: ReplyWriter): void {
    out.integer(this.#count)
  }

  pieces(): readonly Buffer[] {
    return []
  }

  cancel(): void {
    this.#sets.drop()
    if (this.#value === 0) return
    this.#engine.effects.cancelLong(this.bucket)
    this.#engine.keyspace.dropDetached(this.#value)
  }

  readonly #count1: PartVisitor = () => {
    this.#count++
  }

  #target(): number {
    const {hash, key, keyLen} = this.#change
    return this.#engine.keyspace.find(this.bucket, hash, key, 0, keyLen)
  }

  #endOfWalk(): void {
    const {effects} = this.#engine
    if (this.#count <= PACKED_MAX) return this.#storeFew()
    this.#value = this.#sets.takeFound()
    effects.beginLong(this.bucket)
    if (this.#target() === 0) return
    this.#change.op = OP_DELETE
    effects.record(this.#change)
  }

  #storeFew(): void {
    const {effects, keyspace} = this.#engine
    const change = this.#change
    const target = this.#target()
    const found = this.#sets.takeFound()
    const used = keyspace.usage.afterWrite(target)
    effects.beginGroup()
    if (target !== 0) effects.delete(this.bucket, target)
    change.node = 0
    if (this.#count > 0) {
      keyspace.types.sets.each(found, change, () => {
        change.node = effects.apply(change)
      })
    }
    keyspace.usage.resume(change.node, used)
    effects.endGroup()
    if (found !== 0) keyspace.dropDetached(found)
    this.isDone = true
    if (this.#count > 0) this.#notify(EVENT_SET, this.#event)
    else if (target !== 0) this.#notify(EVENT_GENERIC, 'del')
  }

  /** The records of the large set. */
  #write(budget: number): number {
    const {effects, keyspace} = this.#engine
    this.#cost = 0
    do {
      this.#cursor = keyspace.types.sets.scan(this.#value, this.#cursor, this.#change, this.#record)
      this.#cost += SLOT_COST
    } while (this.#cursor !== 0 && this.#cost < budget)
    effects.stepLong(this.bucket)
    if (this.#cursor === 0) {
      effects.put(this.bucket, this.#target(), this.#value)
      effects.endLong(this.bucket)
      this.isDone = true
      this.#notify(EVENT_SET, this.#event)
    }
    return budget - this.#cost
  }

  readonly #record: PartVisitor = (member) => {
    this.#cost += RECORD_COST
    this.#engine.effects.record(member)
  }

  #notify(kind: number, event: string): void {
    const {events} = this.#engine.effects
    if ((events.mask & kind) !== 0) events.emit(kind, event, this.#change.key, 0, this.#change.keyLen)
  }
}
