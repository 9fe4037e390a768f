/** Applies the records of one database as those of another, and skips the other keys of its buckets. */
import {keyBucket} from '../../base/crc16.ts'
import {tagBucket, tagPrefix} from '../../base/database-tag.ts'
import {isReceiptKey} from '../../base/receipt-key.ts'
import {indexTagOf, ownerOfIndex, type StoredIndex} from '../../base/search/stored-index.ts'
import {SPREAD_TAG, hiddenBytes, ownerOf, type DatabaseLayout} from '../../base/spread.ts'
import {KvError} from '../../errors.ts'
import {OP_CLEAR} from '../../record/op.ts'
import {keyInWords} from '../../redis-files/findings.ts'
import type {RecordedCatalog} from '../../record/catalog.ts'
import type {RecordCursor} from '../../record/codec.ts'
import type {BucketStore} from '../rebuild/bucket-store.ts'

/** The tags of the two databases, and what is spread on each side. */
export interface Renaming {
  readonly from: number
  readonly to: number
  readonly fromSpread?: DatabaseLayout['spread']
  readonly toSpread?: DatabaseLayout['spread']
}

/** The file's search indexes for the target: those of one database under its new tag, or with `tags` null all. */
export function renamedIndexes(file: RecordedCatalog | undefined, tags: Renaming | null): readonly StoredIndex[] {
  const {indexes = [], spread} = file ?? {}
  if (tags === null) return indexes
  return indexes
    .filter((one) => ownerOfIndex(spread, one) === tags.from || one.tag === tags.from)
    .map((one) => ({...one, tag: indexTagOf(tags.toSpread, tags.to)}))
}

/** The function throws E_TARGET for a name that the spread database cannot have. */
export function renaming(
  store: BucketStore,
  {from, to, fromSpread, toSpread}: Renaming,
): (record: RecordCursor) => void {
  const [prefix, bucket] = [Buffer.from(tagPrefix(to)), tagBucket(to)]
  return (record) => {
    const {op, buf, keyOff, keyLen} = record
    if (op === OP_CLEAR) return from === SPREAD_TAG ? store.apply(record) : store.clear()
    if (ownerOf(fromSpread, buf, keyOff, keyLen) !== from) return
    if (from === to && to !== SPREAD_TAG) return store.apply(record)
    const name = buf.subarray(keyOff + hiddenBytes(from, buf, keyOff), keyOff + keyLen)
    if (to !== SPREAD_TAG) return store.applyAs(record, bucket, Buffer.concat([prefix, name]))
    if (ownerOf(toSpread, name) !== SPREAD_TAG || isReceiptKey(name)) {
      const text = `The key ${keyInWords(name, 0)} begins like kv's own stored names, so the spread database cannot have it. Nothing was written.`
      throw new KvError('E_TARGET', text, 'Restore into an ordinary database.')
    }
    store.applyAs(record, keyBucket(name, 0, name.length), Buffer.from(name))
  }
}
