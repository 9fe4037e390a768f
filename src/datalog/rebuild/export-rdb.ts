/**
 * Writes rebuilt content as an RDB file. RDB puts each count before the items and has no deletes, so the keys come from
 * a store that does not change, one partition of the buckets at a time.
 *
 * A key of a database (base/keys/key-owner.ts) goes into that database. Any other key goes into the spread database, or
 * else into database 0 under its own name, where it could collide with a key of that database. So the partition of
 * database 0 comes first, and stays in memory.
 */
import {lstat} from 'node:fs/promises'
import {keyBucket} from '../../base/crc16.ts'
import {NO_TAG, tagBucket, tagOf, tagPrefix} from '../../base/database-tag.ts'
import {ownerOfKeys, type KeyOwners} from '../../base/keys/key-owner.ts'
import {databaseOfTag, hiddenBytes} from '../../base/spread.ts'
import {ownersIn, recordedDatabases} from '../../record/catalog.ts'
import {requireSettled} from './unfinished-spread.ts'
import {KV_VERSION, REBUILD_PARTITIONS, REDIS_COMPAT_VERSION} from '../../constants.ts'
import {ValueWriter} from '../../core/storage/types/rdb/value-writer.ts'
import {DurableFile, describeErrno, errnoCode} from '../../disk/durable-file.ts'
import {KvError} from '../../errors.ts'
import {Crc64} from '../../rdb/crc64.ts'
import * as rdb from '../../rdb/format.ts'
import {RdbOutput} from '../../rdb/output.ts'
import {keyInWords} from '../../redis-files/findings.ts'
import {BucketStore, NO_EXPIRY, type RebuiltKey} from './bucket-store.ts'
import {bucketsOf, partitionOf} from './partition-files.ts'
import type {Rebuilt} from './rebuild.ts'
import {commandsOfIndex} from '../../base/search/stored-index.ts'

const WRITE_BYTES = 1024 * 1024

export interface ExportOptions {
  readonly path: string
  /**
   * The server whose format is used for hashes with expiring fields. With `drop` the fields never expire. If unset,
   * such a hash is an error.
   */
  readonly fieldExpiry?: rdb.Dialect | 'drop' | undefined
  /** All keys keep their stored names, in database 0. */
  readonly isOfCluster: boolean
  /** How many databases the cluster had, in place of what the content says. */
  readonly databases?: number | undefined
  /** Export only the keys of these buckets. */
  readonly buckets?: ReadonlySet<number> | undefined
  /** Keys and fields that have expired by this time are left out. Unix ms. */
  readonly now: number
  readonly signal?: AbortSignal | undefined
  readonly onProgress?: (keys: number, bytes: number) => void
}

export interface Exported {
  keys: number
  bytes: number
  /** Keys by their database. */
  readonly databases: number[]
  /** Keys of no database, which went into database 0. */
  untagged: number
  /** Hashes whose fields have lost their expiries. */
  droppedExpiries: number
  /** JSON documents, Bloom filters and suggestions, which only a server with their modules loads. */
  moduleKeys: number
  readonly libraries: number
  /** The commands that create the search indexes, which the file cannot hold. */
  readonly indexCommands: readonly string[][]
  /** The file's magic string, such as REDIS0010. */
  readonly format: string
}

/** The export needs the option `fieldExpiry`. */
export class HasFieldExpiry extends KvError {}

/** Errors: E_REDIS_FILE if there is something at the path. */
export async function requireNoFile(path: string): Promise<void> {
  if (await lstat(path).catch(() => null)) throw exists(path)
}

function exists(path: string): KvError {
  return new KvError('E_REDIS_FILE', `${path} exists, and an export replaces no file.`, 'Name another, or remove it.')
}

/** After an error there is no file. Errors: E_REDIS_FILE, E_UNSUPPORTED, E_TEMP_FILE, E_INTERRUPTED. */
export async function exportRdb(content: Rebuilt, options: ExportOptions): Promise<Exported> {
  const {path} = options
  let file: DurableFile | undefined
  try {
    file = await DurableFile.create(path)
    const exported = await new Export(content, options, file).run()
    await file.commitNew(async () => undefined)
    return exported
  } catch (error) {
    await file?.abort()
    if (error instanceof KvError || !(error instanceof Error && 'errno' in error)) throw error
    if (errnoCode(error) === 'EEXIST') throw exists(path)
    throw new KvError('E_REDIS_FILE', `${path} cannot be written: ${describeErrno(error)}.`)
  }
}

/** An RDB with these function libraries and no keys. `time`: Unix ms. */
export function librariesRdb(libraries: readonly string[], time: number): Buffer {
  const [out, crc] = [new RdbOutput(), new Crc64()]
  writeHead(out, rdb.magicOf(rdb.VERSION_PORTABLE), time, libraries)
  out.byte(rdb.OPCODE_EOF)
  const bytes = out.take()
  crc.add(bytes)
  return Buffer.concat([bytes, crc.digest()])
}

function writeHead(out: RdbOutput, format: string, time: number, libraries: readonly string[]): void {
  out.raw(Buffer.from(format))
  const ctime = Math.floor(time / 1000)
  for (const field of Object.entries({'redis-ver': REDIS_COMPAT_VERSION, 'kv-ver': KV_VERSION, ctime})) {
    out.byte(rdb.OPCODE_AUX)
    for (const text of field) out.string(Buffer.from(`${text}`))
  }
  for (const source of libraries) {
    out.byte(rdb.OPCODE_FUNCTION)
    out.string(Buffer.from(source, 'latin1'))
  }
}

class Export {
  readonly #content: Rebuilt
  readonly #options: ExportOptions
  readonly #file: DurableFile
  readonly #out = new RdbOutput()
  readonly #crc = new Crc64()
  readonly #dialect: rdb.Dialect | null
  readonly #layout: KeyOwners
  /** The owner of the keys that begin with each tag. */
  readonly #owners = new Map<number, number>()
  /** Holds the partition with database 0. */
  readonly #first = new BucketStore()
  readonly #result: Exported
  #selected = -1

  constructor(content: Rebuilt, options: ExportOptions, file: DurableFile) {
    const {fieldExpiry} = options
    this.#content = content
    this.#options = options
    this.#file = file
    this.#dialect = fieldExpiry === undefined || fieldExpiry === 'drop' ? null : fieldExpiry
    this.#layout = ownersIn(content.catalog, options.databases)
    if (!options.isOfCluster) requireSettled(this.#layout)
    const format = rdb.magicOf(this.#dialect === null ? rdb.VERSION_PORTABLE : rdb.versionOfDialect(this.#dialect))
    const libraries = content.catalog?.libraries.length ?? 0
    const indexCommands = (content.catalog?.indexes ?? []).flatMap((one) => [
      ['SELECT', String(one.tag === NO_TAG ? 0 : databaseOfTag(this.#layout, one.tag))],
      ...commandsOfIndex(one),
    ])
    this.#result = {
      keys: 0,
      bytes: 0,
      databases: [],
      untagged: 0,
      droppedExpiries: 0,
      moduleKeys: 0,
      libraries,
      indexCommands,
      format,
    }
  }

  async run(): Promise<Exported> {
    const {catalog, summary} = this.#content
    writeHead(this.#out, this.#result.format, summary.lastTime, catalog?.libraries.map(({source}) => source) ?? [])
    const first = partitionOf(tagBucket(this.#layout.databaseTags?.[0] ?? 0))
    await this.#content.each(first, (record) => this.#first.apply(record))
    await this.#writePartition(first, this.#first)
    for (let partition = 0; partition < REBUILD_PARTITIONS; partition++)
      if (partition !== first) await this.#writePartition(partition, await this.#content.load(partition))
    this.#out.byte(rdb.OPCODE_EOF)
    await this.#flush()
    await this.#file.write(this.#crc.digest())
    return {...this.#result, bytes: this.#file.size}
  }

  async #writePartition(partition: number, store: BucketStore): Promise<void> {
    const {from, to} = bucketsOf(partition)
    const options = {expiredAt: this.#options.now, dialect: this.#dialect}
    for (let bucket = from; bucket < to; bucket++) {
      if (this.#options.buckets?.has(bucket) === false) continue
      for (const key of store.keys(bucket)) {
        const writer = new ValueWriter(store.effects.keyspace, () => key.node, options)
        for (const steps = writer.survey(); !steps.next().done;);
        if (key.expireAt <= options.expiredAt || writer.count === 0) continue
        this.#beginKey(key, writer)
        for (const steps = writer.write(this.#out); !steps.next().done;)
          if (this.#out.size >= WRITE_BYTES) await this.#flush()
      }
    }
  }

  #beginKey({key, expireAt}: RebuiltKey, writer: ValueWriter): void {
    const [out, result] = [this.#out, this.#result]
    const tag = this.#options.isOfCluster ? NO_TAG : this.#ownerOf(key)
    const db = tag === NO_TAG ? 0 : databaseOfTag(this.#layout, tag)
    const name = key.subarray(hiddenBytes(tag, key))
    if (tag === NO_TAG && !this.#options.isOfCluster) this.#noteUntagged(name)
    if (writer.earliestExpiry !== NO_EXPIRY) this.#noteExpiry(name, db, writer.isSet)
    if (db !== this.#selected) {
      out.byte(rdb.OPCODE_SELECT)
      out.length((this.#selected = db))
    }
    if (expireAt !== NO_EXPIRY) {
      out.byte(rdb.OPCODE_EXPIRE_MS)
      out.int64(expireAt)
    }
    out.byte(writer.type)
    out.string(name)
    result.keys++
    if (writer.type === rdb.TYPE_MODULE) result.moduleKeys++
    result.databases[db] = (result.databases[db] ?? 0) + 1
  }

  /** Errors: E_UNSUPPORTED if the content does not tell whose key this is. */
  #ownerOf(key: Buffer): number {
    return this.#owners.getOrInsertComputed(tagOf(key, 0, key.length), (tag) => {
      const owner = ownerOfKeys(this.#layout, tag)
      const isGuessed = (this.#options.databases ?? recordedDatabases(this.#content.catalog)) === undefined
      if (!isGuessed || owner === ownerOfKeys({...this.#layout, databases: Infinity}, tag)) return owner
      throw new KvError(
        'E_UNSUPPORTED',
        `The file does not say how many databases its cluster had, so ${keyInWords(key, 0)} may be a key of database ${databaseOfTag(this.#layout, tag)} or of the cluster port.`,
        'Add --databases with the number that its nodes had: 16 by default, or 0 if they had no standalone port.',
      )
    })
  }

  #noteUntagged(name: Buffer): void {
    const {keyspace} = this.#first.effects
    const twin = Buffer.concat([Buffer.from(tagPrefix(this.#layout.databaseTags?.[0] ?? 0)), name])
    const node = keyspace.find(
      keyBucket(twin, 0, twin.length),
      keyspace.hash(twin, 0, twin.length),
      twin,
      0,
      twin.length,
    )
    this.#result.untagged++
    if (node === 0 || keyspace.isExpired(node, this.#options.now) || this.#ownerOf(twin) === NO_TAG) return
    throw new KvError(
      'E_UNSUPPORTED',
      `Database 0 and the cluster port both have a key ${keyInWords(name, 0)}, and an RDB can hold only one.`,
      'Delete one of them, or add --cluster-keys to write all keys under their stored names.',
    )
  }

  #noteExpiry(name: Buffer, db: number, isSet: boolean): void {
    if (this.#dialect === 'redis' || (this.#dialect === 'valkey' && !isSet)) return
    if (this.#options.fieldExpiry === 'drop') return void this.#result.droppedExpiries++
    if (isSet) {
      const hint = 'Add --field-expiry redis. With --field-expiry drop all read the file, and the members never expire.'
      const text = `Members of the set ${keyInWords(name, db)} expire, which only Redis 8.12 or later can store.`
      throw new HasFieldExpiry('E_UNSUPPORTED', text, hint)
    }
    throw new HasFieldExpiry(
      'E_UNSUPPORTED',
      `Fields of the hash ${keyInWords(name, db)} expire, and no form of that is read by both Redis and Valkey.`,
      'Add --field-expiry redis (7.4 or later) or valkey (9 or later). With --field-expiry drop all read the file, and the fields never expire.',
    )
  }

  async #flush(): Promise<void> {
    if (this.#options.signal?.aborted) throw new KvError('E_INTERRUPTED', 'Interrupted. There is no file.')
    const bytes = this.#out.take()
    this.#crc.add(bytes)
    await this.#file.write(bytes)
    this.#options.onProgress?.(this.#result.keys, this.#file.size)
  }
}
