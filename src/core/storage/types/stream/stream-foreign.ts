/**
 * Writes a stream to another server, and compares it there. The commands are `DEL key`, `XADD key id field value ...`
 * for each entry, and `XSETID`. Each group then gets `XGROUP CREATE`, its consumers, and its pending entries with
 * `XCLAIM ... FORCE JUSTID`. `PEXPIREAT key ms` comes last.
 *
 * A request whose reply was lost is sent again, so an error that the entry or group already exists counts as success.
 * XCLAIM accepts only existing entries, so a deleted entry that is still pending gets a placeholder until the groups
 * are written.
 */
import {REPLAY_CHUNK_BYTES_MAX, REPLAY_CHUNK_FIELDS_MAX} from '../../../../constants.ts'
import {NO_EXPIRY} from '../../keyspace/node.ts'
import {OTHER_TYPE} from '../foreign.ts'
import {ID_MAX, formatId, readId} from './id.ts'
import {eachField} from './fields.ts'
import {PartCursor} from './part-cursor.ts'
import {ENTRY, ENTRY_ID_AT, PartName} from './part-name.ts'
import {PendingWalk} from './pending-walk.ts'
import type {Compared, Dialogue, ForeignServer, ForeignType, OwnKey, Written} from '../foreign.ts'
import type {Id} from './id.ts'
import type {Consumer, Group, Pending} from './part-value.ts'
import type {StreamStore} from './stream-store.ts'
import type {KeyStore} from '../../keyspace/key-store.ts'

/** The assumed size of an entry, so that `weight` need not read the stream. */
const ENTRY_BYTES = 128
const PLACEHOLDER = [Buffer.alloc(0), Buffer.alloc(0)]

interface Entry {
  readonly id: string
  readonly fields: readonly Buffer[]
}

type Request = readonly (string | number | Uint8Array)[]

export class ForeignStream implements ForeignType {
  readonly countedAs = 'streams'
  readonly #keyspace: KeyStore
  readonly #store: StreamStore

  constructor(keyspace: KeyStore, store: StreamStore) {
    this.#keyspace = keyspace
    this.#store = store
  }

  *write({key, node, expireAt}: OwnKey, _server: ForeignServer, isFresh: boolean): Dialogue<Written> {
    const {head, groups} = {head: this.#store.parts.head, groups: this.#store.groups.groups(node)}
    let bytes = key.length
    if (!isFresh) yield ['DEL', key]
    const gone = this.#goneButPending(node, groups)
    for (const {id, fields} of this.#entries(node, gone)) {
      yield* sendOnce(['XADD', key, id, ...fields], 'equal or smaller')
      for (const {length} of fields) bytes += length
    }
    const lastId = formatId(head.lastId(node))
    if (head.entries(node) === 0) {
      // Create an empty stream by making a temporary group with MKSTREAM.
      yield* sendOnce(['XGROUP', 'CREATE', key, 'kv', 0, 'MKSTREAM'], 'BUSYGROUP')
      yield ['XGROUP', 'DESTROY', key, 'kv']
    }
    const facts = ['ENTRIESADDED', String(head.added(node)), 'MAXDELETEDID', formatId(head.deletedId(node))]
    // Fall back to a plain XSETID, because servers before Redis 7 lack these options.
    yield* either(['XSETID', key, lastId, ...facts], ['XSETID', key, lastId])
    for (const group of groups) yield* this.#writeGroup(key, node, group)
    if (gone.length > 0) yield* this.#deletePlaceholders(key, node, gone)
    if (expireAt !== NO_EXPIRY) yield ['PEXPIREAT', key, expireAt]
    return {isWritten: true, bytes, fields: 0, expiredFields: 0, leftOut: []}
  }

  /** Returns the ids of deleted entries that are still pending in some group, in ascending order. */
  #goneButPending(node: number, groups: readonly Group[]): Id[] {
    const ids = groups.flatMap((group) => this.#pending(node, group, null).map(({id}) => id))
    return [...new Set(ids.filter((id) => !this.#store.hasEntry(node, id)))].sort((a, b) => (a < b ? -1 : 1))
  }

  /**
   * Removes the placeholders. Those before the first real entry are trimmed away, because XDEL would raise the stream's
   * highest deleted id.
   */
  *#deletePlaceholders(key: Buffer, node: number, gone: readonly Id[]): Dialogue<void> {
    const entries = this.#store.parts.head.entries(node)
    const firstId = entries === 0 ? ID_MAX : this.#store.firstId(node)
    for (const id of gone) if (id > firstId) yield ['XDEL', key, formatId(id)]
    yield ['XTRIM', key, 'MAXLEN', entries]
  }

  *#writeGroup(key: Buffer, node: number, group: Group): Dialogue<void> {
    const {name, lastId, entriesRead} = group
    const create = ['XGROUP', 'CREATE', key, name, formatId(lastId)]
    yield* sendOnce([...create, 'ENTRIESREAD', String(entriesRead)], 'BUSYGROUP', create)
    const {groups} = this.#store
    for (const consumer of groups.consumers(node, group.number).concat(groups.standIn(node, group.number) ?? [])) {
      yield ['XGROUP', 'CREATECONSUMER', key, name, consumer.name]
      for (const {id, time, deliveries} of this.#pending(node, group, consumer)) {
        const how = ['TIME', time, 'RETRYCOUNT', String(deliveries), 'FORCE', 'JUSTID']
        yield ['XCLAIM', key, name, consumer.name, 0, formatId(id), ...how]
      }
    }
  }

  *compare({key, node}: OwnKey): Dialogue<Compared> {
    const isThere = true
    const length = yield ['XLEN', key]
    if (length === OTHER_TYPE) return {difference: 'it is not a stream', isThere}
    const wanted = this.#store.parts.head.entries(node)
    if (Number(length) !== wanted) return {difference: `it has ${Number(length)} entries, not ${wanted}`, isThere}
    for (const chunk of this.#chunks(node)) {
      const found = yield ['XRANGE', key, chunk[0]!.id, '+', 'COUNT', chunk.length]
      const different = chunk.find((entry, i) => !Array.isArray(found) || !isSame(entry, found[i]))
      if (different) return {difference: `its entry ${different.id} is missing or has other fields`, isThere}
    }
    for (const group of this.#store.groups.groups(node)) {
      const pending = yield* maybe(['XPENDING', key, group.name])
      if (!Array.isArray(pending)) return {difference: `its group ${group.name.toString()} is missing`, isThere}
      const count = [...this.#pending(node, group, null)].length
      if (Number(pending[0]) !== count) {
        return {
          difference: `its group ${group.name.toString()} has ${Number(pending[0])} pending, not ${count}`,
          isThere,
        }
      }
    }
    return {isThere}
  }

  weight(node: number): number {
    return Math.min(REPLAY_CHUNK_BYTES_MAX, ENTRY_BYTES * this.#store.parts.head.entries(node))
  }

  /** Yields the stream's entries in order, with a placeholder entry for each id in `gone`. */
  *#entries(node: number, gone: readonly Id[] = []): Generator<Entry> {
    const placeholder = (id: Id): Entry => ({id: formatId(id), fields: PLACEHOLDER})
    let next = 0
    // Use a new cursor, because other code uses the store's cursors between yields.
    const cursor = new PartCursor(this.#keyspace.memory, this.#store.parts)
    const name = new PartName().entry(0n)
    for (let isThere = cursor.seek(node, name); isThere; isThere = cursor.forward()) {
      cursor.at.readName(name)
      if (name.bytes[0] !== ENTRY) break
      const id = readId(name.bytes, ENTRY_ID_AT)
      while (next < gone.length && gone[next]! < id) yield placeholder(gone[next++]!)
      const {bytes, valueOff} = cursor.at
      const fields: Buffer[] = []
      eachField(bytes, valueOff, (off, length) => fields.push(bytes.subarray(off, off + length)))
      yield {id: formatId(id), fields}
    }
    yield* gone.slice(next).map(placeholder)
  }

  /** Yields the entries in chunks that keep each reply bounded in size, unless one entry alone exceeds the bound. */
  *#chunks(node: number): Generator<Entry[]> {
    let chunk: Entry[] = []
    let bytes = 0
    for (const entry of this.#entries(node)) {
      const size = entry.fields.reduce((sum, {length}) => sum + length, ENTRY_BYTES)
      if (chunk.length === REPLAY_CHUNK_FIELDS_MAX || (chunk.length > 0 && bytes + size > REPLAY_CHUNK_BYTES_MAX)) {
        yield chunk
        chunk = []
        bytes = 0
      }
      chunk.push(entry)
      bytes += size
    }
    if (chunk.length > 0) yield chunk
  }

  /**
   * Returns the pending entries up to the stream's last id. XSETID may have lowered that id, and no placeholder can be
   * added above it.
   */
  #pending(node: number, {number}: Group, consumer: Consumer | null): Pending[] {
    const found: Pending[] = []
    const range = {
      group: number,
      consumer,
      first: 0n,
      last: this.#store.parts.head.lastId(node),
      count: Infinity,
      until: Infinity,
    }
    new PendingWalk(this.#store, range, (pending) => found.push(pending)).step(node, Infinity)
    return found
  }
}

/**
 * Sends the request. An error that contains the text `done` counts as success, because an earlier attempt has already
 * run. After any other error, `older` is tried: the same request in a form for older servers.
 */
function* sendOnce(request: Request, done: string, older: Request | null = null): Dialogue<void> {
  try {
    yield request
  } catch (error) {
    if (error instanceof Error && error.message.includes(done)) return
    if (older === null) throw error
    yield* sendOnce(older, done)
  }
}

function* either(request: Request, older: Request): Dialogue<void> {
  try {
    yield request
  } catch {
    yield older
  }
}

/** Sends the request and returns its reply, or null if the reply is an error. */
function* maybe(request: Request): Dialogue<unknown> {
  try {
    return yield request
  } catch {
    return null
  }
}

function isSame({id, fields}: Entry, found: unknown): boolean {
  if (!Array.isArray(found) || !Buffer.isBuffer(found[0]) || found[0].toString('latin1') !== id) return false
  const values: unknown = found[1]
  return (
    Array.isArray(values) &&
    values.length === fields.length &&
    fields.every((field, i) => Buffer.isBuffer(values[i]) && values[i].equals(field))
  )
}
