/**
 * MOVE and COPY between databases that may have different masters. The job runs on the source's master, and holds the
 * key:
 *
 *   dump -> the source's replicas have that value -> DBTAKE -> the destination's replicas have it -> delete
 *
 * So a crash may leave the key in both databases, but never in neither. COPY releases the key before DBTAKE.
 *
 * While a MOVE holds its key it never waits for another key or for a handoff, because that could deadlock. DBTAKE
 * replies TRYAGAIN in those cases. The job then ends, and its client waits for the destination without holding
 * anything, and starts over.
 */
import {VALUE_BYTES_MAX} from '../../../constants.ts'
import {LockedKey} from '../../execution/running/locked-key.ts'
import {recordsDumpJob} from '../generic/dump/records-dump.ts'
import {isReplicated} from '../generic/dump/replicated.ts'
import {EVENT_GENERIC} from '../../storage/changes/events.ts'
import {NO_EXPIRY, expireAt} from '../../storage/keyspace/node.ts'
import {UNKNOWN_REPLY} from '../../execution/database/unknown-outcome.ts'
import {ERR_IN_USE} from '../../execution/database/forwarding.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'
import type {Context, CommandPort} from '../../execution/context.ts'
import type {Job} from '../../execution/waiting/parking.ts'
import type {Session} from '../../execution/session/session.ts'
import type {Forwarding} from '../../execution/database/forwarding.ts'

const TAKEN = Buffer.from('+OK\r\n')
const IN_USE = Buffer.from(`-${ERR_IN_USE}\r\n`)
const NO_KEY = Buffer.from(':0\r\n')
const TOO_LARGE = Buffer.from(
  `-ERR a value may have ${VALUE_BYTES_MAX} bytes to go to another database: copy it in parts\r\n`,
)

export interface Destination {
  readonly index: number
  /** The key's name without a database tag. */
  readonly name: Buffer
  /** REPLACE: a copy that replaces. */
  readonly mode: 'MOVE' | 'COPY' | 'REPLACE'
}

export class TransferJob implements Job {
  readonly bucket: number
  readonly isReadOnly = false
  isDone = false
  readonly #engine: CommandPort
  readonly #forwarding: Forwarding
  readonly #session: Session
  readonly #to: Destination
  readonly #key: LockedKey
  readonly #dump: Job
  /** The ticket of the key's last change. */
  readonly #ticket: number
  #isSent = false
  /** DBTAKE's reply, or why it is not sent. */
  #result: Buffer | null = null

  constructor(c: Context, forwarding: Forwarding, to: Destination) {
    this.bucket = c.bucket
    this.#engine = c.engine
    this.#forwarding = forwarding
    this.#session = c.session
    this.#to = to
    this.#key = new LockedKey(c, 1)
    this.#dump = recordsDumpJob(c)
    this.#ticket = c.effects.ticketOfKey(c.bucket, this.#key.change.hash)
  }

  get isIdle(): boolean {
    if (this.#isSent) return this.#to.mode === 'MOVE' && this.#result === null
    return this.#dump.isDone && !isReplicated(this.#engine, this.bucket, this.#ticket)
  }

  step(budget: number): number {
    if (!this.#dump.isDone) return this.#dump.step(budget)
    if (this.isIdle) return 0
    if (!this.#isSent) {
      this.#send()
      return 0
    }
    const node = this.#key.find()
    if (this.#to.mode === 'MOVE' && this.#result?.equals(TAKEN) && node !== 0) {
      this.#engine.effects.delete(this.bucket, node)
      this.#key.notify(EVENT_GENERIC, 'move_from')
    }
    this.isDone = true
    return budget - 1
  }

  #send(): void {
    const node = this.#key.find()
    const pieces = this.#dump.pieces()
    this.#isSent = true
    // All fields of the hash had expired.
    if (node === 0) this.#result = NO_KEY
    else if (pieces === null || pieces.reduce((sum, {length}) => sum + length, 0) > VALUE_BYTES_MAX)
      this.#result = TOO_LARGE
    else {
      const {index, name, mode} = this.#to
      const until = expireAt(this.#engine.keyspace.memory, node)
      const payload = Buffer.concat(pieces.slice(1)).subarray(0, -2)
      const options = [mode, ...(this.#engine.keyspace.blessed.has(this.bucket, node) ? ['NO-EVICT'] : [])]
      this.#forwarding.ask(
        index,
        ['DBTAKE', name, `${until === NO_EXPIRY ? 0 : until}`, payload, ...options],
        (reply) => {
          this.#result = reply
          if (this.isDone) this.#answer(reply)
          else this.#engine.host.requestWork()
        },
      )
    }
  }

  answersItself(): boolean {
    if (!this.#isSent) return false
    if (!this.isDone) this.#answer(UNKNOWN_REPLY)
    else if (this.#result?.equals(IN_USE)) this.#tryAgain()
    else return this.#result === null
    return true
  }

  #tryAgain(): void {
    const {index, name} = this.#to
    this.#forwarding.ask(index, ['DBTAKE', name, '0', '', 'LOOK'], (reply) => {
      if (!reply.equals(TAKEN) || this.#session.isGone) return this.#answer(reply)
      this.#forwarding.ask(this.#session.database, ['MOVE', name, `${index}`], (moved) => this.#answer(moved))
    })
  }

  #answer(result: Buffer): void {
    this.#result = result
    if (!this.#session.isGone) this.#engine.host.complete(this.#session, (out) => this.reply(out))
  }

  reply(out: ReplyWriter): void {
    // The entry node of a forwarded session does the same.
    const closes = this.#engine.databases.onUnknownOutcome === 'close' && this.#session.entryNode === ''
    if (this.#result!.equals(TAKEN)) out.integer(1)
    else if (closes && this.#result!.equals(UNKNOWN_REPLY)) this.#session.closesAfterReply = true
    else out.raw(this.#result!)
  }

  pieces(): readonly Buffer[] {
    return []
  }
}
