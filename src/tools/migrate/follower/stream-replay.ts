/**
 * Turns the replication stream of one master into rounds for its buckets. A bucket's mark is the offset at which its
 * last command ends. So after any crash the stream is read again from the checkpoint, and each bucket skips the
 * commands that it already has.
 *
 * A transaction is taken only when all of it has come. MULTI and EXEC are then dropped, because no client reads a
 * followed bucket.
 *
 * Hot path: `npm run bench -- follower`.
 */
import {keyBucket} from '../../../base/crc16.ts'
import {tagBucket} from '../../../base/database-tag.ts'
import {latin1} from '../../../base/latin1.ts'
import {SPREAD_TAG, type Spread} from '../../../base/spread.ts'
import {keyPlaces, keysAt} from '../../../client/commands/key-positions.ts'
import {BUCKET_COUNT, PUBLISH_BYTES_MAX} from '../../../constants.ts'
import {KvError} from '../../../errors.ts'
import {argumentsOf, isRewritten, rewritten} from '../../../redis-files/newer-commands.ts'
import {requestOfList, type Request} from '../../../resp/request.ts'
import {BAD, COMPLETE, RequestDecoder} from '../../../resp/request-decoder.ts'
import {sendAll} from '../../cluster/bulk-writer.ts'
import {BucketBatch, NO_TAG, type BucketSender} from '../bucket-sender.ts'
import {carryKey, type Carry, type OnKey} from './carries.ts'
import {crossingWrite, takesSeveralKeys} from './crossing-writes.ts'
import {NeedsSnapshot} from './needs-snapshot.ts'
import {OpenTransaction} from './open-transaction.ts'
import {slotHasMoved, tooFewDatabases} from './snapshot-load.ts'
import type {Reply} from '../../../client/protocol/reply.ts'
import type {Checkpoint, SpoolState} from './spool.ts'

const NAME_BYTES_MAX = 32
/** The cutover reads the search indexes again, and the deletions of FT.DROPINDEX arrive as DEL. */
const IGNORED = /^(ping|replconf|multi|exec|_?ft\._?(create|alter|drop|alias|internal_update)\w*)$/
const SPECIAL = /^(select|flushall|flushdb|s?publish|swapdb|move|copy|function|script|eval|evalsha)$/
const NO_KEY: Buffer = Buffer.alloc(0)
const SENTINEL_CHANNEL = '__sentinel__:hello'

interface Kind {
  /** In lower case. */
  readonly name: string
  readonly kind: 'ignored' | 'special' | 'several keys' | 'plain'
}

export interface ReplayOptions {
  readonly sender: BucketSender
  readonly buckets: readonly number[]
  /** As in `Migration`. */
  readonly databases: number
  readonly spread?: Spread | null | undefined
  readonly state: SpoolState
  readonly isAtLevel10: boolean
  /** These two callbacks must be idempotent. */
  readonly setTags: (tags: readonly number[]) => Promise<void>
  readonly changeScripts: (args: Buffer[]) => Promise<void>
  /** Called when a published message is skipped because it is too large. */
  readonly dropSubscribers: () => Promise<void>
  /** Called when all commands up to this offset are in kv. `incomplete`: as in `ShardReport`. */
  readonly onApplied: (offset: number, incomplete: number) => void
}

export function markAt({attempt}: SpoolState, offset: number): string {
  return `${attempt}:${offset}`
}

/** Commands that follow each other in the stream and go to one bucket. They are copied together. */
class Run {
  readonly #bytes: Buffer
  #batch: BucketBatch | null = null
  #from = 0
  #to = 0

  constructor(bytes: Buffer) {
    this.#bytes = bytes
  }

  add(batch: BucketBatch | null, from: number, to: number): void {
    if (batch !== this.#batch || from !== this.#to) {
      this.end()
      this.#batch = batch
      this.#from = from
    }
    this.#to = to
  }

  end(): void {
    this.#batch?.out.rawRange(this.#bytes, this.#from, this.#to - this.#from)
    this.#from = this.#to
  }
}

const isReplace = (arg: Buffer): boolean => arg.toString().toUpperCase() === 'REPLACE'

export class StreamReplay {
  /** The stream offset after the bytes taken so far. `#offset` is the end of the last complete command. */
  readEnd: number
  #offset: number
  #db: number
  #tags: readonly number[]
  #time = 0
  /** The transaction whose EXEC has not come, and where its MULTI begins. */
  #open: OpenTransaction | null = null
  #multiAt = 0
  readonly #options: ReplayOptions
  readonly #decoder = new RequestDecoder()
  /**
   * By bucket: its offset when the replay began, or NaN if it belongs to another master. `#changed` has the offset of
   * its last command.
   */
  readonly #had = new Float64Array(BUCKET_COUNT).fill(Number.NaN)
  readonly #changed: Map<number, number>
  /** By a command's name as it was sent. */
  readonly #kinds = new Map<string, Kind>()
  readonly #tagBuckets: number[] = []

  /** `sender.marks` must match the marks in kv. `end`: the spool's end offset. Throws NeedsSnapshot. */
  constructor(options: ReplayOptions, end: number) {
    const {sender, state} = options
    const {offset, db, tags, changed} = state.checkpoint!
    this.#options = options
    this.readEnd = this.#offset = offset
    this.#db = db
    this.#tags = tags
    this.#changed = new Map(changed)
    for (const bucket of options.buckets) {
      const [attempt, at] = sender.marks.get(bucket)!.split(':')
      const had = (this.#had[bucket] = Number(at))
      if (attempt !== state.attempt || !(had >= (this.#changed.get(bucket) ?? state.offset) && had <= end))
        throw new NeedsSnapshot(`bucket ${bucket} of kv does not match the follower's folder`)
    }
  }

  get checkpoint(): Checkpoint {
    return {
      offset: this.#open ? this.#multiAt : this.#offset,
      db: this.#db,
      tags: this.#tags,
      changed: [...this.#changed],
    }
  }

  /**
   * Begins a round with the next bytes of the stream. `time`: as `Spool.read` gives it. Errors: E_MIGRATION, E_TARGET,
   * NeedsSnapshot, those of `BucketSender`.
   */
  async take(next: Buffer, time: number): Promise<void> {
    this.readEnd += next.length
    if (this.#open?.endsIn(next) === false) return this.#send()
    const bytes = this.#open?.with(next) ?? next
    const begin = this.readEnd - bytes.length
    this.#open = null
    const [decoder, run] = [this.#decoder, new Run(bytes)]
    this.#time = time
    for (let at = 0; at < bytes.length; at = decoder.used) {
      const verdict = decoder.next(bytes, at, bytes.length)
      if (verdict === BAD) throw new NeedsSnapshot(`the stream is damaged at offset ${this.#offset}`)
      if (verdict !== COMPLETE) continue
      const {request} = decoder
      const isWhole = this.#offset === begin + at
      const end = begin + decoder.used
      const {name, kind} = this.#kindOf(request)
      if (kind === 'special' || (kind === 'several keys' && this.#tagOf(this.#db) === SPREAD_TAG)) {
        run.end()
        const args = argumentsOf(request)
        const waiting = kind === 'special' ? this.#special(name, args, end) : this.#ofKeys(name, args, end)
        if (waiting) await waiting
      } else if (kind !== 'ignored') {
        const batch = this.#batchOf(name, request, end)
        if (isWhole) run.add(batch, at, decoder.used)
        else batch?.add(argumentsOf(request))
      }
      if (name === 'multi') this.#multiAt = this.#offset
      this.#offset = end
      if (name === 'multi' && (this.#open = OpenTransaction.of(bytes.subarray(decoder.used)))) break
    }
    run.end()
    await this.#send()
  }

  #send(incomplete = this.readEnd - this.#offset): Promise<void> {
    const {sender, state, onApplied} = this.#options
    const offset = this.#offset
    return sender.send(
      (bucket) => markAt(state, this.#changed.get(bucket)!),
      () => onApplied(offset, incomplete),
    )
  }

  async #drain(): Promise<void> {
    await this.#send(0)
    await this.#options.sender.drain()
  }

  #kindOf({argc, buf, off, len}: Request): Kind {
    const sent = argc === 0 ? 'ping' : latin1(buf, off[0]!, Math.min(len[0]!, NAME_BYTES_MAX))
    let known = this.#kinds.get(sent)
    if (known !== undefined) return known
    const name = sent.toLowerCase()
    const ordinary = takesSeveralKeys(name) ? 'several keys' : 'plain'
    known = {
      name,
      kind: IGNORED.test(name) ? 'ignored' : SPECIAL.test(name) || isRewritten(name) ? 'special' : ordinary,
    }
    this.#kinds.set(sent, known)
    return known
  }

  /** Returns null if the command's bucket has applied it already. */
  #batchOf(name: string, request: Request, end: number): BucketBatch | null {
    const tag = this.#tagOf(this.#db)
    if (tag !== NO_TAG && tag !== SPREAD_TAG) return this.#ofBucket(this.#bucketOf(tag), tag, end)
    const {argc, buf, off, len} = request
    const places = keyPlaces(name)
    const text = (i: number): string => latin1(buf, off[i]!, Math.min(len[i]!, NAME_BYTES_MAX))
    const first = places.first > 0 ? places.first : keysAt(places, argc, text)[0]
    if (first === undefined || first >= argc) throw cannotFollow(name)
    return this.#ofBucket(keyBucket(buf, off[first]!, len[first]!), tag, end)
  }

  /** NO_TAG if the source is a cluster. */
  #tagOf(db: number): number {
    const {databases, spread} = this.#options
    if (databases === 0) return NO_TAG
    if (!(db < databases)) throw tooFewDatabases(db)
    const tag = this.#tags[db] ?? db
    return tag === spread?.tag ? SPREAD_TAG : tag
  }

  /** `key` decides the bucket if the tag does not: for a cluster, and for the spread database. */
  #bucketOf(tag: number, key = NO_KEY): number {
    if (tag === NO_TAG || tag === SPREAD_TAG) return keyBucket(key, 0, key.length)
    return (this.#tagBuckets[tag] ??= tagBucket(tag))
  }

  #ofDatabase(db: number, end: number, key = NO_KEY): BucketBatch | null {
    const tag = this.#tagOf(db)
    return this.#ofBucket(this.#bucketOf(tag, key), tag, end)
  }

  #ofBucket(bucket: number, tag: number, end: number): BucketBatch | null {
    const had = this.#had[bucket]!
    if (Number.isNaN(had)) throw slotHasMoved(bucket)
    this.#changed.set(bucket, end)
    return end <= had ? null : this.#options.sender.of(bucket).select(tag, this.#time)
  }

  #add(command: OnKey, end: number): undefined {
    this.#ofDatabase(this.#db, end, command[1])?.add(command)
  }

  /** For a command that may have several keys. */
  #ofKeys(name: string, args: Buffer[], end: number): Promise<void> | undefined {
    const isSpread = this.#tagOf(this.#db) === SPREAD_TAG
    const {state, isAtLevel10} = this.#options
    const write = isSpread ? crossingWrite(name, args, {unique: state.attempt, isAtLevel10}) : null
    if (write === null) this.#batchOf(name, requestOfList(args), end)?.add(args)
    else if (!Array.isArray(write)) return this.#carry(write, this.#db, end)
    else for (const command of write) this.#add(command, end)
    return undefined
  }

  #special(name: string, args: Buffer[], end: number): Promise<void> | undefined {
    const {databases, changeScripts} = this.#options
    const numberAt = (i: number): number => Number(args[i]!.toString())
    if (isRewritten(name)) {
      const other = rewritten(name, args)
      return other === null ? undefined : this.#add([other[0]!, other[1]!, ...other.slice(2)], end)
    }
    if (name === 'function' || name === 'script') return changeScripts(args)
    if (name === 'swapdb') return this.#swap(numberAt(1), numberAt(2))
    if (name === 'move')
      return this.#carry(carryKey(args[1]!, args[1]!, true, this.#options.isAtLevel10), numberAt(2), end)
    if (name === 'copy') {
      const at = args.findLastIndex((arg, i) => i > 2 && arg.toString().toUpperCase() === 'DB')
      if (at >= 0 && numberAt(at + 1) !== this.#db)
        return this.#carry(carryKey(args[1]!, args[2]!, false, this.#options.isAtLevel10), numberAt(at + 1), end)
      // A later SWAPDB may have given the number another meaning in kv already.
      return this.#ofKeys(name, [...args.slice(0, 3), ...args.slice(3).filter(isReplace)], end)
    }
    if (name === 'select') {
      this.#db = numberAt(1)
      if (databases === 0 && this.#db !== 0) throw cannotFollow('select in a cluster')
    } else if (name.endsWith('publish')) return this.#publish(args, end)
    else if (name.startsWith('flush')) this.#flush(name === 'flushall', end)
    else throw cannotFollow(name)
    return undefined
  }

  #publish(args: Buffer[], end: number): Promise<void> | undefined {
    const {databases, dropSubscribers} = this.#options
    if (databases === 0 || args[1]!.toString() === SENTINEL_CHANNEL) return undefined
    if (args[1]!.length + args[2]!.length > PUBLISH_BYTES_MAX) return dropSubscribers()
    return void this.#ofDatabase(0, end)?.add(args)
  }

  #flush(isOfAll: boolean, end: number): void {
    const {databases, buckets} = this.#options
    if (databases === 0) for (const bucket of buckets) this.#ofBucket(bucket, NO_TAG, end)?.add(['KVCLEAR'])
    for (let db = 0; db < databases; db++) {
      if (!isOfAll && db !== this.#db) continue
      if (this.#tagOf(db) !== SPREAD_TAG) this.#ofDatabase(db, end)?.add(['FLUSHDB'])
      else for (const bucket of buckets) this.#ofBucket(bucket, SPREAD_TAG, end)?.add(['DBFLUSH'])
    }
  }

  /** Commands name tags, so no bucket has to wait. Clients use the agreed tags only after the cutover. */
  #swap(first: number, second: number): Promise<void> {
    const {databases, setTags} = this.#options
    if (Math.max(first, second) >= databases) throw tooFewDatabases(Math.max(first, second))
    const tags = Array.from({length: Math.max(databases, this.#tags.length)}, (_, db) => this.#tags[db] ?? db)
    return setTags((this.#tags = tags.with(first, tags[second]!).with(second, tags[first]!)))
  }

  /**
   * Takes values from the selected database to a key of database `db`. Their buckets do not go on until the target has
   * them, so after a crash they can be read again.
   */
  async #carry(carry: Carry, db: number, end: number): Promise<void> {
    const destination = this.#bucketOf(this.#tagOf(db), carry.target)
    const origin = carry.source && this.#bucketOf(this.#tagOf(this.#db), carry.source)
    if (this.#had[destination]! < end) {
      await this.#drain()
      const commands = await carry.write((reads, key) => this.#read(reads, end, key))
      const batch = this.#ofDatabase(db, end, carry.target)!
      for (const command of commands) batch.add(command)
      // If the source has the same bucket, both changes must come under one mark.
      if (origin !== destination) await this.#drain()
    } else this.#changed.set(destination, end)
    const batch = carry.source && this.#ofDatabase(this.#db, end, carry.source)
    if (!batch) return
    const rest = carry.rest!()
    if (rest === null) throw new NeedsSnapshot('kv has lost which members have left a key')
    for (const command of rest) batch.add(command)
  }

  /** The replies as they were before the command that ends at this offset. */
  async #read(commands: readonly OnKey[], end: number, key?: Buffer): Promise<Reply[]> {
    const tag = this.#tagOf(this.#db)
    const replies: Reply[] = []
    const byBucket = Map.groupBy(commands.keys(), (i) => this.#bucketOf(tag, key ?? commands[i]![1]))
    await sendAll(byBucket, async ([bucket, own]) => {
      if (this.#had[bucket]! >= end) throw new NeedsSnapshot('kv has lost a value that came from another bucket')
      const batch = new BucketBatch().select(tag)
      for (const i of own) batch.add(commands[i]!)
      for (const [n, reply] of (await this.#options.sender.read(bucket, batch)).entries()) replies[own[n]!] = reply
    })
    return replies
  }
}

function cannotFollow(name: string): KvError {
  const cure = name.startsWith('eval')
    ? 'It replicates scripts instead of their effects. Upgrade it to Redis 5, or stop its writes and use --scan.'
    : 'Stop using that command on the old server.'
  const text = `The old server has sent ${name.replace(/[^ -~]/g, '?').toUpperCase()}, which kv cannot follow.`
  return new KvError('E_MIGRATION', text, `${cure} Then run \`kv migrate start\` again.`)
}
