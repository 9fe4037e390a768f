/**
 * Gives each key of Redis' data its name and bucket in kv, and passes it on as the changes that build it. Keys that are
 * expired or empty are left out.
 */
import {keyBucket} from '../base/crc16.ts'
import {NO_TAG, tagBucket, tagOf, tagPrefix} from '../base/database-tag.ts'
import {isReceiptKey} from '../base/receipt-key.ts'
import {SPREAD_TAG, ownerOf, tagOfDatabase, type DatabaseLayout} from '../base/spread.ts'
import {DATABASES_MAX, KEY_BYTES_MAX} from '../constants.ts'
import {ChangeSink} from '../core/storage/types/rdb/change-sink.ts'
import {Span} from '../rdb/span.ts'
import {Change, NO_EXPIRY, PartsPacker} from '../record/codec.ts'
import {OP_EXPIRE_AT, OP_SET, OP_BLESS} from '../record/op.ts'
import {Findings} from './findings.ts'
import type {KeyType} from '../core/storage/types/type.ts'
import type {FileSink, KeyHead} from '../rdb/read-file.ts'

const AUX_FIELDS_MAX = 100

export interface KeySink {
  /**
   * Receives each key's changes in turn, and may modify them. Each change has its key and bucket set. A key is either
   * one SET, or MAP_SET, PART_SET and PARTS changes with an optional EXPIRE_AT. BLESS may follow.
   * `isFirst`: the change begins a new key.
   */
  write(change: Change, isFirst: boolean): void
  /** Announces roughly how many keys of this bucket follow. */
  expect?(bucket: number, keys: number): void
}

export interface Naming extends DatabaseLayout {
  /** Keys keep their names, as a cluster has them. Otherwise a key of database N gets that database's tag. */
  readonly isOfCluster: boolean
}

export interface KeyOptions extends Naming {
  /** Keys and fields that expire at this time or before are left out. -Infinity keeps all. */
  readonly expiredAt: number
}

/** Where the keys of one database go. */
export interface Place {
  readonly db: number
  readonly prefix: Buffer
  /** -1: the bucket is computed from each key's name. */
  readonly bucket: number
  readonly sink: KeySink
  readonly expiredAt: number
  /** False if the keys are not counted in the findings. */
  readonly counts: boolean
}

export function databasePlace(db: number, tag: number): Pick<Place, 'db' | 'prefix' | 'bucket'> {
  return {db, prefix: Buffer.from(tagPrefix(tag)), bucket: tagBucket(tag)}
}

export class KeyReader extends ChangeSink implements FileSink {
  readonly findings = new Findings()
  /** Decides instead of `placeOf` where a key goes; null drops it. */
  redirect: ((head: KeyHead) => Place | null) | null = null
  readonly #options: KeyOptions
  readonly #sink: KeySink
  readonly #places: Place[] = []
  readonly #change: Change
  readonly #name = new Span()
  readonly #packer = new PartsPacker()
  /** The destination of the key that is being read. If null, the key's parts are dropped. */
  #place: Place | null = null
  #type = ''
  #expireAt = NO_EXPIRY
  #isBlessed = false
  #parts = 0
  #expiredParts = 0
  #isFirst = true
  readonly #writer = {
    write: (change: Change): void => {
      const isFirst = this.#isFirst
      this.#isFirst = false
      this.#place!.sink.write(change, isFirst)
    },
  }

  constructor(options: KeyOptions, sink: KeySink) {
    const change = new Change()
    super(change, (part) => this.#take(part))
    change.epoch = change.seq = change.time = 0
    this.#change = change
    this.#options = options
    this.#sink = sink
  }

  /** Returns null if kv has no such database, and notes that in the findings. */
  placeOf(db: number, {name}: Pick<KeyHead, 'name'>): Place | null {
    const known = this.#places[db]
    if (known) return known
    const {isOfCluster, expiredAt} = this.#options
    if (db < (isOfCluster ? 1 : DATABASES_MAX)) {
      const tag = isOfCluster ? SPREAD_TAG : tagOfDatabase(this.#options, db)
      const where = tag === SPREAD_TAG ? {db, prefix: Buffer.alloc(0), bucket: -1} : databasePlace(db, tag)
      return (this.#places[db] = {...where, sink: this.#sink, expiredAt, counts: true})
    }
    const what = isOfCluster ? 'keys outside database 0, with --cluster-keys' : `databases above ${DATABASES_MAX - 1}`
    this.findings.noteUnsupported(what, {name: name.view(), db})
    return null
  }

  expect(db: number, keys: number): void {
    if (this.redirect !== null || this.#options.isOfCluster || db >= DATABASES_MAX) return
    const tag = tagOfDatabase(this.#options, db)
    if (tag !== SPREAD_TAG) this.#sink.expect?.(tagBucket(tag), keys)
  }

  beginKey(head: KeyHead): void {
    const place = this.redirect === null ? this.placeOf(head.db, head) : this.redirect(head)
    this.#place = null
    this.reset()
    if (place === null) return
    if (head.expireAt <= place.expiredAt) return void this.findings.expired++
    const {prefix} = place
    const {buf, off, len} = head.name
    const length = prefix.length + len
    if (length > KEY_BYTES_MAX || (place.bucket < 0 && isReceiptKey(buf, off, len)))
      return this.unsupported('names that are too long or reserved', head)
    if (place.bucket < 0 && !this.#options.isOfCluster && ownerOf(this.#options.spread, buf, off, len) !== SPREAD_TAG)
      return this.unsupported("names in the spread database that begin with another database's tag", head)
    const key = this.#name.room(length)
    for (let i = 0; i < prefix.length; i++) key[i] = prefix[i]!
    for (let i = 0, at = prefix.length; i < len; i++) key[at++] = buf[off + i]!
    this.#change.setKey(key, 0, length)
    this.#change.bucket = place.bucket < 0 ? keyBucket(key, 0, length) : place.bucket
    const tag = place.bucket < 0 && !this.#options.isOfCluster ? NO_TAG : tagOf(key, 0, length)
    if (tag !== NO_TAG) this.findings.tags[this.#options.isOfCluster ? 'cluster' : 'databases'].add(tag)
    this.#place = place
    this.#type = head.type
    this.#expireAt = head.expireAt
    this.#isBlessed = head.isBlessed
    this.#parts = this.#expiredParts = 0
    this.#isFirst = true
  }

  #take(part: Change): void {
    if (this.#place === null) return
    if (part.at <= this.#place.expiredAt) return void this.#expiredParts++
    this.#parts++
    if (part.op !== OP_SET) return this.#packer.write(this.#writer, part)
    part.at = this.#expireAt
    this.#expireAt = NO_EXPIRY
    this.#writer.write(part)
  }

  endKey(): void {
    const [place, change, findings] = [this.#place, this.#change, this.findings]
    if (place === null) return
    if (this.#parts === 0) return void (findings.expired += Math.min(1, this.#expiredParts))
    if (!this.#packer.end(this.#expireAt) && this.#expireAt !== NO_EXPIRY) {
      change.op = OP_EXPIRE_AT
      change.at = this.#expireAt
      this.#writer.write(change)
    }
    change.op = OP_BLESS
    if (this.#isBlessed) this.#writer.write(change)
    if (!place.counts) return
    findings.keys++
    findings.types[this.#type] = (findings.types[this.#type] ?? 0) + 1
    findings.databases[place.db] = (findings.databases[place.db] ?? 0) + 1
  }

  /** A key from a keyspace instead of a file. */
  addStored(head: KeyHead, type: KeyType, node: number): void {
    this.beginKey(head)
    type.each(node, this.#change, (part) => this.#take(part))
    this.endKey()
  }

  unsupported(what: string, key: KeyHead | null): void {
    this.findings.noteUnsupported(what, key && {name: key.name.view(), db: key.db})
  }

  override loss(what: string): void {
    this.findings.notes.add(what)
  }

  library(source: Buffer): void {
    this.findings.libraries.push(source)
  }

  aux(name: string, value: Buffer): void {
    if (name === 'lua') this.findings.scripts.push(value)
    else if (this.findings.aux.size < AUX_FIELDS_MAX) this.findings.aux.set(name, value.toString('latin1', 0, 256))
  }
}
