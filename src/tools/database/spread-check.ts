/** Checks that a database can be spread: its number, the names and sizes of its keys, and the memory of the nodes. */
import {NO_TAG, tagOf} from '../../base/database-tag.ts'
import {isReceiptKey} from '../../base/receipt-key.ts'
import {BUCKET_COUNT, VALUE_BYTES_MAX} from '../../constants.ts'
import {KvError} from '../../errors.ts'
import {keyInWords} from '../../redis-files/findings.ts'
import {BucketTable, addressOf, type ClusterState} from '../cluster/cluster-state.ts'
import {databaseCounts, filledBuckets, roomsFor} from '../cluster/target-room.ts'
import {sendAll} from '../cluster/bulk-writer.ts'
import {formatBytes} from '../text/units.ts'
import {SIZE_SAMPLES} from './parcels.ts'
import type {ClusterLink} from '../cluster/cluster-link.ts'
import type {Mirror} from './mirror.ts'
import type {OldKeys} from './old-keys.ts'

/** The memory that a bucket's hash table takes when it gets its first keys. */
const BUCKET_BYTES = 64

export interface Checked {
  readonly link: ClusterLink
  readonly database: number
  /** Keys are moved instead of copied, and the database takes no reads meanwhile. */
  readonly isOffline: boolean
}

/** Each check throws E_TARGET or E_NOT_FOUND for a database that cannot be spread. */
export class SpreadCheck {
  readonly #options: Checked
  readonly #state: ClusterState
  readonly #old: OldKeys
  readonly #mirror: Mirror

  constructor(options: Checked, state: ClusterState, old: OldKeys, mirror: Mirror) {
    this.#options = options
    this.#state = state
    this.#old = old
    this.#mirror = mirror
  }

  /** Returns how many databases the cluster has. */
  async databases(): Promise<number> {
    const {link, database} = this.#options
    const counts = [...new Set(await databaseCounts(this.#state, link))]
    if (counts.length > 1) {
      const text =
        `The nodes have different numbers of databases (${counts.join(', ')}). ` +
        'Spreading freezes that number for good.'
      throw new KvError('E_TARGET', text, 'Restart them, one by one, with the same --databases.')
    }
    const [databases = 0] = counts
    if (databases === 0)
      throw new KvError('E_NOT_FOUND', 'No node has a standalone port.', 'Start the nodes with --standalone-port 6379.')
    if (database >= databases)
      throw new KvError('E_NOT_FOUND', `There is no database ${database}.`, `The last one is ${databases - 1}.`)
    return Math.max(databases, this.#state.databaseTags?.length ?? 0)
  }

  /** Checks only the buckets in which a name can conflict, so it is quick enough to repeat while writers wait. */
  async names(databases: number): Promise<void> {
    const mirror = this.#mirror
    const filled = await filledBuckets(this.#options.link)
    const buckets = [...mirror.buckets].filter((one) => filled.has(one) || mirror.doubtful.has(one))
    await sendAll(mirror.each(buckets), (bucket) => {
      const names = Array.from(mirror.store.keys(bucket, true), ({key}) => Buffer.from(key))
      for (const name of names) this.#requireFreeName(name, databases)
      return this.#requireNoTwin(filled.has(bucket) ? names : [])
    })
  }

  /** Returns the number of keys. */
  async sizes(onProgress: (keys: number) => void): Promise<number> {
    const bytes = new Float64Array(BUCKET_COUNT)
    let [keys, oldBytes] = [0, 0]
    for await (const bucket of this.#mirror.each()) {
      for (const {key, node, type} of this.#mirror.store.keys(bucket)) {
        const size = type.memoryBytes(node, SIZE_SAMPLES)
        if (size > VALUE_BYTES_MAX)
          throw this.#unfit(
            key,
            `takes more than ${formatBytes(VALUE_BYTES_MAX)}`,
            'Use kv backup and kv restore --db.',
          )
        bytes[bucket]! += size
        oldBytes += size
        keys++
      }
      bytes[bucket]! += BUCKET_BYTES
      onProgress(keys)
    }
    await this.#requireRoom(bytes, oldBytes)
    return keys
  }

  /** The database's own tag counts too: a copy under such a name would look like an old key. */
  #requireFreeName(name: Buffer, databases: number): void {
    const tag = tagOf(name, 0, name.length)
    if (isReceiptKey(name) || (tag !== NO_TAG && tag < databases))
      throw this.#unfit(name, "begins like kv's own stored names", 'Rename such keys. `kv database check` lists them.')
  }

  async #requireNoTwin(names: readonly Buffer[]): Promise<void> {
    const name = await this.#old.twinAmong(names)
    if (name)
      throw this.#unfit(name, 'is also the name of a key of the cluster port', 'Delete or rename one of the two.')
  }

  #unfit(name: Buffer, what: string, hint: string): KvError {
    return new KvError(
      'E_TARGET',
      `The key ${keyInWords(name, this.#options.database)} ${what}. Nothing was changed.`,
      hint,
    )
  }

  async #requireRoom(bytes: Float64Array, oldBytes: number): Promise<void> {
    const {link, isOffline} = this.#options
    const table = new BucketTable(this.#state)
    for (const {member, needed, used, limit, limitName} of await roomsFor(this.#state, link, bytes)) {
      const freed = table.isInSync(this.#old.bucket, member.slot) ? Math.min(oldBytes, needed) : 0
      const peak = used + needed - (isOffline ? freed : 0)
      if (needed === 0 || !(peak > limit)) continue
      const text = `${addressOf(member)} would need ${formatBytes(peak)} meanwhile, and ${limitName} is ${formatBytes(limit)}. Nothing was changed.`
      const offline =
        used + needed - freed <= limit
          ? ' With --offline the keys are moved instead of copied, and clients cannot read them meanwhile.'
          : ''
      throw new KvError(
        'E_TARGET',
        text,
        `Add a node, or raise the limit with \`kv config set maxmemory SIZE\`.${offline}`,
      )
    }
  }
}
