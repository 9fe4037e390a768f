/** Jobs that return many members of a large set: all of them, distinct random ones, or random ones with repeats. */
import {Change} from '../../../record/codec.ts'
import {EVENT_GENERIC, EVENT_SET} from '../../storage/changes/events.ts'
import {tableOf} from '../../storage/keyspace/node.ts'
import {LongReply} from '../../execution/waiting/long-reply.ts'
import type {Context} from '../../execution/context.ts'
import type {DataPort} from '../../execution/ports.ts'
import type {Job} from '../../execution/waiting/parking.ts'
import type {PartVisitor} from '../../storage/types/type.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'

/** Looking at an empty slot costs less than a member. */
const SLOT_COST = 0.25
/** So many bytes cost as much to copy as a member to find. */
const BYTES_PER_COST = 1024
const PICK_COST = 5

export interface MembersOptions {
  /** Different members to choose at random, fewer than there are; Infinity for all. */
  readonly wanted: number
  /** The reply is a set, not an array. */
  readonly isSet: boolean
  /** All are given, and the key goes. */
  readonly isTaken: boolean
}

/** Walks the slots of a large set's table; the key is parked, so they stay as they are. */
export class MembersJob implements Job {
  readonly bucket: number
  readonly isReadOnly: boolean
  isDone = false
  readonly #engine: DataPort
  readonly #table: number
  readonly #options: MembersOptions
  readonly #reply: LongReply
  readonly #member = new Change()
  readonly #key: Buffer
  #slot = 0
  #cost = 0
  #left: number
  #wanted: number
  readonly #given: number

  /** Of the set that is key argument 1. */
  constructor(c: Context, options: MembersOptions) {
    this.bucket = c.bucket
    this.isReadOnly = !options.isTaken
    this.#engine = c.engine
    this.#table = tableOf(c.keyspace.memory, c.node)
    this.#options = options
    this.#reply = new LongReply(c.session.proto)
    this.#key = c.copy(1)
    this.#left = c.types.sets.count(c.node)
    this.#wanted = this.#given = Math.min(options.wanted, this.#left)
  }

  step(budget: number): number {
    const {dict, types} = this.#engine.keyspace
    const slots = dict.slots(this.#table)
    const node = dict.owner(this.#table)
    this.#cost = 0
    while (this.#slot < slots && this.#cost < budget) {
      types.sets.eachInSlot(node, this.#slot++, this.#member, this.#visit)
      this.#cost += SLOT_COST
    }
    if (this.#slot === slots) this.#end(node)
    return budget - this.#cost
  }

  reply(out: ReplyWriter): void {
    this.#reply.give(out)
  }

  pieces(): readonly Buffer[] | null {
    return this.#reply.pieces
  }

  #end(node: number): void {
    const {effects} = this.#engine
    this.isDone = true
    this.#reply.begin((out) => (this.#options.isSet ? out.set(this.#given) : out.array(this.#given)))
    if (!this.#options.isTaken) return
    effects.delete(this.bucket, node)
    this.#notify(EVENT_SET, 'spop')
    this.#notify(EVENT_GENERIC, 'del')
  }

  #notify(kind: number, event: string): void {
    const {events} = this.#engine.effects
    if ((events.mask & kind) !== 0) events.emit(kind, event, this.#key, 0, this.#key.length)
  }

  readonly #visit: PartVisitor = (member) => {
    this.#cost += 1 + member.partLen / BYTES_PER_COST
    if (this.#options.wanted !== Infinity && this.#engine.chance() * this.#left-- >= this.#wanted) return
    this.#wanted--
    this.#reply.out.bulk(member.part, member.partOff, member.partLen)
    this.#reply.flush()
  }
}

/** Gives random members, which may repeat. */
export class PickMembersJob implements Job {
  readonly bucket: number
  readonly isReadOnly = true
  isDone = false
  readonly #engine: DataPort
  readonly #key: Buffer
  readonly #reply: LongReply
  readonly #wanted: number
  readonly #member = new Change()
  #left: number

  /** Of the set that is key argument 1. */
  constructor(c: Context, wanted: number) {
    this.bucket = c.bucket
    this.#engine = c.engine
    this.#key = c.copy(1)
    this.#reply = new LongReply(c.session.proto)
    this.#wanted = this.#left = wanted
  }

  readonly #chance = (): number => this.#engine.chance()

  step(budget: number): number {
    const {keyspace} = this.#engine
    const hash = keyspace.hash(this.#key, 0, this.#key.length)
    const node = keyspace.find(this.bucket, hash, this.#key, 0, this.#key.length)
    const member = this.#member
    let left = budget
    for (; this.#left > 0 && left > 0; left -= PICK_COST) {
      keyspace.types.sets.readRandom(node, this.#chance, member)
      this.#reply.out.bulk(member.part, member.partOff, member.partLen)
      this.#reply.flush()
      this.#left--
    }
    if (this.#left === 0) {
      this.isDone = true
      this.#reply.begin((out) => out.array(this.#wanted))
    }
    return left
  }

  reply(out: ReplyWriter): void {
    this.#reply.give(out)
  }

  pieces(): readonly Buffer[] | null {
    return this.#reply.pieces
  }
}
