/**
 * A copy of an ordinary database in temporary files, sorted by the buckets that its keys will have when it is spread.
 * The copy follows the master's feed for backups, so nearly all of it is read while clients still write.
 */
import {keyBucket} from '../../base/crc16.ts'
import {NO_TAG, tagBucket, tagOf, tagPrefix} from '../../base/database-tag.ts'
import {isReceiptKey} from '../../base/receipt-key.ts'
import {BucketStore} from '../../datalog/rebuild/bucket-store.ts'
import {PartitionFiles, partitionOf} from '../../datalog/rebuild/partition-files.ts'
import {KvError} from '../../errors.ts'
import {RecordCursor} from '../../record/codec.ts'
import {OP_CLEAR} from '../../record/op.ts'
import {dropPrefix} from '../../record/rewrite.ts'
import {Source} from '../backup/source.ts'
import {BucketTable} from '../cluster/cluster-state.ts'
import {pollUntil} from '../cluster/wait.ts'
import type {ClusterLink} from '../cluster/cluster-link.ts'

const MASTER_MS = 15_000

/** The mirror's methods throw E_TEMP_FILE, E_INTERRUPTED, E_TIMEOUT and the errors of the connection. */
export class Mirror {
  readonly store = new BucketStore()
  /** The buckets that have had a key, and those that have had one whose name may be reserved. */
  readonly buckets = new Set<number>()
  readonly doubtful = new Set<number>()
  readonly #link: ClusterLink
  readonly #tag: number
  readonly #signal: AbortSignal
  #files: PartitionFiles | null = null
  #source: Source | null = null
  #records = 0

  constructor(link: ClusterLink, tag: number, signal: AbortSignal) {
    this.#link = link
    this.#tag = tag
    this.#signal = signal
  }

  /** Resolves when the copy has every write that was acknowledged before this call. */
  async catchUp(onProgress: (records: number) => void): Promise<void> {
    for (let isCurrent = false; !isCurrent;) {
      const source = await this.#follow()
      // This reply needs a lease, so a master that was replaced cannot appear current.
      await source.release()
      do {
        const pieces: Buffer[] = []
        this.#checkSignal()
        await source.read((piece) => pieces.push(piece))
        for (const piece of pieces) await this.#take(piece)
        onProgress(this.#records)
      } while (source.buckets.size > 0 && !source.isCurrent)
      isCurrent = source.buckets.size > 0
    }
    await this.#files!.seal()
  }

  /** Yields each of these buckets that has keys, while it is in `store`. */
  async *each(wanted: Iterable<number> = this.buckets): AsyncGenerator<number> {
    const {store} = this
    for (const [partition, buckets] of Map.groupBy(wanted, partitionOf)) {
      const isWanted = new Set(buckets)
      this.#checkSignal()
      store.clear()
      await this.#files!.read(partition, (record) => void (isWanted.has(record.bucket) && store.apply(record)))
      yield* buckets.filter((bucket) => store.count(bucket) > 0)
    }
  }

  async close(): Promise<void> {
    this.#source?.close()
    await this.#files?.close()
  }

  /** After a move or a failover, the new master sends the database again from its start. */
  async #follow(): Promise<Source> {
    const [link, bucket] = [this.#link, tagBucket(this.#tag)]
    const follow = async (): Promise<boolean> => {
      if (this.#source?.buckets.has(bucket)) return true
      const state = await link.state()
      const slot = new BucketTable(state).master[bucket]
      const master = state.members.find((member) => member.slot === slot && !member.isDown)
      this.#source?.close()
      this.#source = master ? await Source.connect(master.id === state.self ? link.address : master, link.access) : null
      return (await this.#source?.follow([bucket])) === 1
    }
    if (await pollUntil(follow, Boolean, {timeoutMs: MASTER_MS, signal: this.#signal})) return this.#source!
    throw new KvError('E_TIMEOUT', 'The database has no master.', 'See `kv cluster check`.')
  }

  async #take(piece: Buffer): Promise<void> {
    const record = new RecordCursor()
    const hidden = tagPrefix(this.#tag).length
    for (record.open(piece, 0, piece.length); record.next();) {
      if (record.op === OP_CLEAR) await this.#reset()
      else if (tagOf(piece, record.keyOff, record.keyLen) === this.#tag) this.#add(record, hidden)
    }
    if (record.fault) throw new KvError('E_PROTOCOL', `The master has sent a bad record: ${record.fault.words}.`)
    await this.#files?.flush()
  }

  #add(record: RecordCursor, hidden: number): void {
    const {buf} = record
    const [from, length] = [record.keyOff + hidden, record.keyLen - hidden]
    const bucket = keyBucket(buf, from, length)
    if (tagOf(buf, from, length) !== NO_TAG || isReceiptKey(buf, from, length)) this.doubtful.add(bucket)
    this.buckets.add(bucket)
    this.#records++
    this.#files!.add(bucket, buf, dropPrefix(record, hidden, bucket), record.recordEnd)
  }

  async #reset(): Promise<void> {
    await this.#files?.close()
    this.#files = await PartitionFiles.create()
    this.#records = 0
  }

  #checkSignal(): void {
    if (this.#signal.aborted) throw new KvError('E_INTERRUPTED', 'Interrupted.')
  }
}
