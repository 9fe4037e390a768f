/**
 * RESTORE as a job. It checks all of the payload, then builds the value, and only then puts it in place. So it is
 * atomic, however long it takes.
 */
import {SHARED_READ_BYTES} from '../../../../constants.ts'
import {NO_EXPIRY} from '../../../../record/codec.ts'
import {EVENT_GENERIC} from '../../../storage/changes/events.ts'
import {PARTS_AT_ONCE_MAX} from '../../../storage/types/registry.ts'
import {startSteps, type Steps} from '../../../execution/running/generator-job.ts'
import {LockedKey} from '../../../execution/running/locked-key.ts'
import {storeLarge} from '../../shared/long-change.ts'
import {payloadOf, type Payload} from './payloads.ts'
import {partRefusal} from '../../shared/level.ts'
import type {ReplyWriter} from '../../../../resp/reply-writer.ts'
import type {KeyType} from '../../../storage/types/type.ts'
import type {CommandPort, Context} from '../../../execution/context.ts'

/** Costs in a job's budget: checking a part, building a part, and the bytes that cost one unit. */
const CHECK_COST = 0.5
const BUILD_COST = 2
const BYTES_PER_COST = 1024

export interface RestoreOptions {
  /** When the key expires, or NO_EXPIRY. If the time is past, the key is not created. */
  readonly until: number
  /** The key's idle time in seconds; -1 = not given. */
  readonly idle: number
  /** The key's LFU counter; absent or -1 = not given. */
  readonly frequency?: number
  /** The name of the keyspace event. Default: `restore`. */
  readonly event?: string
  /** Default: as the key that is replaced. */
  readonly isBlessed?: boolean
}

/** Restores the key that is argument 1 from the payload that is argument 3. */
export function startRestore(c: Context, options: RestoreOptions): void {
  const restoration = new Restoration(c, options)
  startSteps(c, {isReadOnly: false}, ({out}) => restoration.run(out))
}

class Restoration {
  readonly #engine: CommandPort
  readonly #expiredAt: number
  readonly #options: RestoreOptions
  readonly #key: LockedKey
  readonly #payload: Payload
  /** The results of the check: the value's type, its number of parts, and whether any part has not expired. */
  #type: KeyType | null = null
  #parts = 0
  #hasLive = false
  #wasBlessed = false
  #bytes = 0

  constructor(c: Context, options: RestoreOptions) {
    this.#engine = c.engine
    this.#expiredAt = c.expiredAt
    this.#options = options
    this.#key = new LockedKey(c, 1)
    const {buf, off, len} = c.request
    const bytes = buf.subarray(off[3], off[3]! + len[3]!)
    // A large argument has its own buffer, which can be kept without a copy.
    this.#payload = payloadOf(bytes.length <= SHARED_READ_BYTES ? Buffer.from(bytes) : bytes)
  }

  *run(out: ReplyWriter): Steps {
    const error = (yield* this.#payload.verify()) ?? (yield* this.#check())
    if (error !== null) return out.error(error)
    this.#wasBlessed = this.#engine.keyspace.blessed.hasKeyOf(this.#key.change)
    const isWanted = this.#hasLive && this.#options.until > this.#expiredAt
    if (isWanted && this.#parts > PARTS_AT_ONCE_MAX) yield* this.#buildLarge()
    else this.#buildSmall(isWanted)
    out.ok()
  }

  /** Forwards the steps of a payload's `read`, and converts what each yields to a cost. */
  *#charge(reading: Steps<string | null>, costOfPart: number): Steps<string | null> {
    let step = reading.next()
    for (; !step.done; step = reading.next()) {
      yield step.value * costOfPart + this.#bytes / BYTES_PER_COST
      this.#bytes = 0
    }
    return step.value
  }

  *#check(): Steps<string | null> {
    const {types} = this.#engine.keyspace
    let isOneValue = true
    let refusal: string | null = null
    const reading = this.#payload.read(this.#key.change, ({op, type, at, partLen, valueLen}) => {
      const made = types.madeBy(op, type)
      if (this.#parts++ === 0) this.#type = made
      isOneValue &&= made !== null && made === this.#type
      isOneValue &&= made!.parts !== null || (this.#parts === 1 && at === NO_EXPIRY)
      refusal ??= partRefusal(this.#engine, {op, type, at})
      this.#hasLive ||= at > this.#expiredAt
      this.#bytes += partLen + valueLen
    })
    const error = yield* this.#charge(reading, CHECK_COST)
    return error ?? (this.#type !== null && isOneValue ? refusal : this.#payload.errorIfMalformed)
  }

  *#buildLarge(): Steps {
    const {effects, change} = this.#key
    const {until} = this.#options
    const parts = this.#type!.parts!
    change.at = until
    const value = parts.make(change)
    const reading = this.#payload.read(change, (part) => {
      this.#bytes += part.partLen + part.valueLen
      if (part.at <= this.#expiredAt) return
      effects.record(part)
      parts.add(value, part)
    })
    yield* storeLarge(this.#key, value, until, this.#charge(reading, BUILD_COST))
    this.#announce(value)
  }

  /** A value of few parts, or none at all if its time is past, in one step. */
  #buildSmall(isWanted: boolean): void {
    const {effects} = this.#engine
    const {change} = this.#key
    const {until} = this.#options
    const isWhole = this.#type!.parts === null
    effects.beginGroup()
    const target = this.#key.find()
    if (target !== 0) effects.delete(change.bucket, target)
    change.node = 0
    const reading = this.#payload.read(change, (part) => {
      if (part.at <= this.#expiredAt) return
      if (isWhole) part.at = until
      part.node = effects.apply(part)
    })
    while (isWanted && !reading.next().done);
    let {node} = change
    if (node !== 0 && until !== NO_EXPIRY && !isWhole) node = effects.setExpiry(change.bucket, node, until)
    effects.endGroup()
    if (node !== 0) this.#announce(node)
    else if (target !== 0) this.#key.notify(EVENT_GENERIC, 'del')
  }

  #announce(node: number): void {
    const {idle, frequency = -1, event = 'restore', isBlessed = this.#wasBlessed} = this.#options
    this.#engine.effects.setBlessed(this.#key.change.bucket, node, isBlessed)
    this.#engine.keyspace.usage.restore(node, idle, frequency)
    this.#key.notify(EVENT_GENERIC, event)
  }
}
