/**
 * Packs the keys of a bucket into the requests of `kv database spread`. No key is divided, so each copy appears
 * atomically.
 */
import {Change, RecordCursor, RecordWriter, walkSealed} from '../../record/codec.ts'
import {OP_DELETE, OP_SET, OP_BLESS} from '../../record/op.ts'
import {REQUEST_BYTES, REQUEST_CHANGES, isLargeKey} from '../transfer/key-sizes.ts'
import type {BucketStore} from '../../datalog/rebuild/bucket-store.ts'

export const SIZE_SAMPLES = 64

export interface Parcel {
  /** The name of its first key. */
  readonly name: Buffer
  readonly keys: number
  readonly bytes: number
  /** Null if the parcel is one large key, which is copied with DUMP. */
  readonly records: Buffer | null
  /** For a large key that BLESS protects: the record that says so. */
  readonly blessing?: Buffer
}

export class Packer {
  readonly #store: BucketStore
  readonly #writer = new RecordWriter()
  readonly #deletion = Object.assign(new Change(), {op: OP_DELETE, epoch: 0, seq: 0, time: 0})
  readonly #write = (change: Change): void => this.#writer.write(change)

  constructor(store: BucketStore) {
    this.#store = store
  }

  *parcels(bucket: number): Generator<Parcel> {
    const writer = this.#writer
    let [name, keys] = [Buffer.alloc(0), 0]
    for (const entry of this.#store.keys(bucket)) {
      const {key, node, type} = entry
      if (isLargeKey(entry)) {
        yield {
          name: Buffer.from(key),
          keys: 1,
          bytes: type.memoryBytes(node, SIZE_SAMPLES),
          records: null,
          ...this.#blessingOf(bucket, node),
        }
        continue
      }
      if (keys++ === 0) name = Buffer.from(key)
      this.#deletion.setKey(key, 0, key.length)
      if (type.parts !== null) writer.write(this.#deletion)
      this.#store.describe(entry, this.#write)
      if (writer.recordCount < REQUEST_CHANGES && writer.pendingBytes < REQUEST_BYTES) continue
      yield this.#seal(name, keys)
      keys = 0
    }
    if (keys > 0) yield this.#seal(name, keys)
  }

  #blessingOf(bucket: number, node: number): Pick<Parcel, 'blessing'> {
    const {keyspace} = this.#store.effects
    if (!keyspace.blessed.has(bucket, node)) return {}
    const [writer, change] = [
      new RecordWriter(),
      Object.assign(new Change(), {op: OP_BLESS, epoch: 0, seq: 0, time: 0}),
    ]
    keyspace.aim(change, bucket, node)
    writer.write(change)
    return {blessing: Buffer.from(writer.frame())}
  }

  #seal(name: Buffer, keys: number): Parcel {
    const records = Buffer.from(this.#writer.frame())
    return {name, keys, bytes: records.length, records}
  }
}

export function namesIn({name, records}: Parcel): Buffer[] {
  if (records === null) return [name]
  const names: Buffer[] = []
  walkSealed(records, new RecordCursor(), ({op, keyOff, keyLen}) => {
    if (op === OP_SET || op === OP_DELETE) names.push(records.subarray(keyOff, keyOff + keyLen))
  })
  return names
}
