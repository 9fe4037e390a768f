/**
 * `maxmemory-clients`: a limit for the memory that all clients of a node take together. Above it the largest clients
 * are disconnected, except those that sent CLIENT NO-EVICT ON. A client's memory is its unread replies, its incomplete
 * or waiting requests, its open transaction, and the names that it watches, tracks or subscribes to.
 *
 * A connection reports when it may have grown, and is measured at the end of that turn. It does not report shrinking,
 * so all clients are measured again before any is disconnected. Without a limit nothing is measured.
 */
import {parseBytes} from '../../core/commands/server/config/setting-value.ts'
import type {Session} from '../../core/execution/session/session.ts'

/** As in Redis, a smaller limit is raised to this value. Otherwise no client could connect to fix it. */
const LIMIT_BYTES_MIN = 128 * 1024
/** The memory overhead of each watched key, tracked prefix or subscribed channel, on top of its length. */
const NAME_BYTES = 64
/**
 * The sizes of a client's watched, tracked and subscribed names are summed again only when their number has changed by
 * this fraction. So subscribing to channels one by one takes linear time.
 */
const NAMES_CHANGE = 1 / 16

export interface MeasuredClient {
  readonly session: Session
  /** The size of the client's buffered input and output. */
  readonly bufferedBytes: number
  cutOff(reason: string): void
}

export interface ClientMemoryHost {
  /** Returns the clients that are still connected. */
  clients(): Iterable<MeasuredClient>
  /** Returns the value of `maxmemory`. */
  dataLimitBytes(): number
  evicted(session: Session, bytes: number): void
}

interface Size {
  bytes: number
  nameCount: number
  nameBytes: number
}

export class ClientMemory {
  evictedCount = 0
  /** The limit in bytes, or in percent of `maxmemory`. 0 means no limit. */
  #limit = 0
  #isPercent = false
  readonly #host: ClientMemoryHost
  readonly #sizes = new WeakMap<MeasuredClient, Size>()
  readonly #changed = new Set<MeasuredClient>()
  /** An estimate of all clients' memory. It may be too high, but never too low. */
  #totalBytes = 0

  constructor(host: ClientMemoryHost) {
    this.#host = host
  }

  get text(): string {
    return this.#isPercent ? `${this.#limit}%` : String(this.#limit)
  }

  /** Sets the limit from a size or a percentage. Returns Redis' error text for an invalid value, otherwise null. */
  set(value: string): string | null {
    const isPercent = /^\d+%$/.test(value)
    const limit = isPercent ? parseInt(value, 10) : parseBytes(value)
    if (isPercent && limit > 100) return 'percentage argument must be less or equal to 100'
    if (!Number.isSafeInteger(limit)) return 'argument must be a memory or percent value'
    this.#limit = limit
    this.#isPercent = isPercent && limit > 0
    // Enforce the limit later, because this CONFIG SET may still be rolled back.
    setImmediate(() => this.enforce())
    return null
  }

  /** Schedules a measurement of a client whose memory may have grown. Runs on the request path. */
  note(client: MeasuredClient): void {
    // Skip forwarded sessions: their memory is counted on the node that the client is connected to.
    if (this.#limit === 0 || client.session.entryNode !== '') return
    if (this.#changed.size === 0) setImmediate(this.#measureChanged)
    this.#changed.add(client)
  }

  /** Measures all clients, and disconnects the largest until the rest fit. */
  enforce(): void {
    const {limitBytes} = this
    if (limitBytes === 0) return
    const sized = [...this.#host.clients()].map((client) => ({client, bytes: this.#measure(client)}))
    this.#totalBytes = sized.reduce((sum, {bytes}) => sum + bytes, 0)
    if (this.#totalBytes <= limitBytes) return
    const evictable = sized.filter(({client, bytes}) => bytes > 0 && !client.session.isNoEvict)
    for (const {client, bytes} of evictable.sort((a, b) => b.bytes - a.bytes)) {
      if (this.#totalBytes <= limitBytes) return
      this.#totalBytes -= bytes
      this.evictedCount++
      this.#host.evicted(client.session, bytes)
      client.cutOff('maxmemory-clients')
    }
  }

  /** The effective limit, or 0 if there is none. */
  get limitBytes(): number {
    const bytes = this.#isPercent ? (this.#host.dataLimitBytes() * this.#limit) / 100 : this.#limit
    return bytes === 0 ? 0 : Math.max(bytes, LIMIT_BYTES_MIN)
  }

  readonly #measureChanged = (): void => {
    for (const client of this.#changed) {
      const before = this.#sizes.get(client)?.bytes ?? 0
      this.#totalBytes += this.#measure(client) - before
    }
    this.#changed.clear()
    if (this.#totalBytes > this.limitBytes) this.enforce()
  }

  #measure(client: MeasuredClient): number {
    const {session} = client
    let size = this.#sizes.get(client)
    if (!size) this.#sizes.set(client, (size = {bytes: 0, nameCount: 0, nameBytes: 0}))
    const prefixes = session.tracking?.prefixes ?? []
    const sets = [session.watched, ...(session.subscriptions?.names ?? [])]
    const nameCount = sets.reduce((sum, names) => sum + names.size, prefixes.length)
    if (Math.abs(nameCount - size.nameCount) > size.nameCount * NAMES_CHANGE) {
      size.nameCount = nameCount
      size.nameBytes = 0
      for (const names of [prefixes, ...sets]) for (const name of names) size.nameBytes += NAME_BYTES + name.length
    }
    return (size.bytes = client.bufferedBytes + session.queuedBytes + size.nameBytes)
  }
}
