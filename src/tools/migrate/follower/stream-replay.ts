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
import {SPLIT_COMMANDS} from '../../../protocol/spread-rules.ts'
import {keyPlaces, keysAt} from '../../../client/commands/key-positions.ts'
import {BUCKET_COUNT, PUBLISH_BYTES_MAX} from '../../../constants.ts'
import {KvError} from '../../../errors.ts'
import {argumentsOf, isRewritten, rewritten} from '../../../redis-files/newer-commands.ts'
import {BAD, COMPLETE, RequestDecoder} from '../../../resp/request-decoder.ts'
import {BucketBatch, NO_TAG, type BucketSender} from '../bucket-sender.ts'
import {OpenTransaction} from './open-transaction.ts'
import {slotHasMoved, tooFewDatabases} from './snapshot-load.ts'
import type {Request} from '../../../resp/request.ts'
import type {Checkpoint, SpoolState} from './spool.ts'

const NAME_BYTES_MAX = 32
/** The cutover reads the search indexes again, and the deletions of FT.DROPINDEX arrive as DEL. */
const IGNORED = /^(ping|replconf|multi|exec|_?ft\._?(create|alter|drop|alias|internal_update)\w*)$/
const SPECIAL = /^(select|flushall|flushdb|s?publish|swapdb|move|copy|function|script|eval|evalsha)$/
const NO_KEY: Buffer = Buffer.alloc(0)
const SENTINEL_CHANNEL = '__sentinel__:hello'

/** The spool cannot bring the buckets up to date. The message says why. */
export class NeedsSnapshot extends Error {}

export interface ReplayOptions {
  readonly sender: BucketSender
  readonly buckets: readonly number[]
  /** As in `Migration`. */
  readonly databases: number
  readonly spread?: Spread | null | undefined
  readonly state: SpoolState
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
  readonly #kinds = new Map<string, {readonly name: string; readonly kind: 'ignored' | 'special' | 'plain'}>()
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
      if (kind === 'special') {
        run.end()
        const waiting = this.#special(name, argumentsOf(request), end)
        if (waiting) await waiting
      } else if (request.argc > 2 && SPLIT_COMMANDS.has(name) && this.#tagOf(this.#db) === SPREAD_TAG) {
        run.end()
        this.#split(name, argumentsOf(request), end)
      } else if (kind === 'plain') {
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

  #kindOf({argc, buf, off, len}: Request): {readonly name: string; readonly kind: 'ignored' | 'special' | 'plain'} {
    const sent = argc === 0 ? 'ping' : latin1(buf, off[0]!, Math.min(len[0]!, NAME_BYTES_MAX))
    let known = this.#kinds.get(sent)
    if (known !== undefined) return known
    const name = sent.toLowerCase()
    known = {name, kind: IGNORED.test(name) ? 'ignored' : SPECIAL.test(name) || isRewritten(name) ? 'special' : 'plain'}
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

  /** For a command whose first argument is a key. */
  #add(args: Buffer[], end: number): undefined {
    this.#ofDatabase(this.#db, end, args[1])?.add(args)
  }

  /** For MSET, JSON.MSET, DEL and UNLINK in the spread database. */
  #split(name: string, [word, ...rest]: Buffer[], end: number): void {
    const step = name === 'mset' ? 2 : name === 'json.mset' ? 3 : 1
    for (let i = 0; i < rest.length; i += step) this.#add([word!, ...rest.slice(i, i + step)], end)
  }

  #special(name: string, args: Buffer[], end: number): Promise<void> | undefined {
    const {databases, changeScripts} = this.#options
    const numberAt = (i: number): number => Number(args[i]!.toString())
    if (isRewritten(name)) {
      const other = rewritten(name, args)
      return other === null ? undefined : this.#add(other, end)
    }
    if (name === 'function' || name === 'script') return changeScripts(args)
    if (name === 'swapdb') return this.#swap(numberAt(1), numberAt(2))
    if (name === 'move') return this.#transfer({key: args[1]!, to: args[1]!, db: numberAt(2), isMove: true}, end)
    if (name === 'copy') {
      const at = args.findLastIndex((arg, i) => i > 2 && arg.toString().toUpperCase() === 'DB')
      if (at < 0) return this.#add(args, end)
      // A later SWAPDB may have given the number another meaning in kv already.
      if (numberAt(at + 1) === this.#db)
        return this.#add([...args.slice(0, 3), ...args.slice(3).filter(isReplace)], end)
      return this.#transfer({key: args[1]!, to: args[2]!, db: numberAt(at + 1), isMove: false}, end)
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
   * MOVE and COPY between databases, which have succeeded on the source. The origin does not go on until the
   * destination has the value, so after a crash the value can be read again.
   */
  async #transfer(what: {key: Buffer; to: Buffer; db: number; isMove: boolean}, end: number): Promise<void> {
    const {sender} = this.#options
    const [origin, destination] = [
      this.#bucketOf(this.#tagOf(this.#db), what.key),
      this.#bucketOf(this.#tagOf(what.db), what.to),
    ]
    if (this.#had[destination]! < end) {
      if (this.#had[origin]! >= end) throw new NeedsSnapshot('kv has lost a key that came from another database')
      await this.#drain()
      const reading = new BucketBatch().select(this.#tagOf(this.#db))
      const [payload, at] = await sender.read(origin, reading.add(['DUMP', what.key]).add(['PEXPIRETIME', what.key]))
      if (!Buffer.isBuffer(payload)) throw new NeedsSnapshot('kv lacks a key that the old server has moved')
      const restore = ['RESTORE', what.to, Math.max(0, Number(at)), payload, 'REPLACE', 'ABSTTL']
      this.#ofDatabase(what.db, end, what.to)!.add(restore)
      if (origin !== destination) await this.#drain()
    } else this.#changed.set(destination, end)
    if (what.isMove) this.#ofDatabase(this.#db, end, what.key)?.add(['DEL', what.key])
  }
}

function cannotFollow(name: string): KvError {
  const cure = name.startsWith('eval')
    ? 'It replicates scripts instead of their effects. Upgrade it to Redis 5, or stop its writes and use --scan.'
    : 'Stop using that command on the old server.'
  const text = `The old server has sent ${name.replace(/[^ -~]/g, '?').toUpperCase()}, which kv cannot follow.`
  return new KvError('E_MIGRATION', text, `${cure} Then run \`kv migrate start\` again.`)
}
