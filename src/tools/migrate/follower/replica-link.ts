/**
 * A connection on which the source takes this process for a replica: PSYNC, perhaps a snapshot, then the stream of
 * commands.
 *
 * It announces no port, so Sentinel lists it as down and never promotes it.
 */
import {open} from 'node:fs/promises'
import {formatAddress, type Address} from '../../../base/address.ts'
import {loginOf} from '../../../client/connection/handshake.ts'
import {openSocket} from '../../../client/connection/socket.ts'
import {KvError} from '../../../errors.ts'
import {OWN_CLIENT_NAME, type SourceLogin} from '../../../protocol/migration.ts'
import {ofSource, printable} from '../source.ts'
import {encodeRequest, type Argument} from '../../../resp/request-encoder.ts'
import type {Socket} from 'node:net'

/**
 * The version announced to Valkey, which aborts a snapshot with data that the replica's version does not support. This
 * is the newest version whose files kv reads.
 */
const VALKEY_VERSION = '9.2.0'
/** Like a replica's `repl-timeout`. A master sends something at least every ten seconds. */
const SILENCE_MS = 60_000
/** The link receives up to this much while the disk syncs, so a slow disk only makes the writes larger. */
const READ_AHEAD_BYTES = 8 * 1024 * 1024
const LINE_BYTES_MAX = 4096
const LF = 10
const NOTHING: Buffer = Buffer.alloc(0)

/** `offset` is that of the last byte that the replica has. */
export interface StreamPosition {
  readonly replicationId: string
  readonly offset: number
}

export interface LinkOptions {
  readonly address: Address
  readonly login: SourceLogin
  /** Null asks for a snapshot. */
  readonly from: StreamPosition | null
  /** No stream is wanted after the snapshot. */
  readonly isSnapshotOnly?: boolean
  readonly signal: AbortSignal
}

export class ReplicaLink {
  readonly address: Address
  /** Where the stream goes on. */
  position: StreamPosition = {replicationId: '', offset: 0}
  /** A snapshot at that position comes first. */
  hasSnapshot = false
  readonly #socket: Socket
  /** Bytes that were received and not read yet. */
  #chunks: Buffer[] = []
  #bytes = 0
  #onChange = (): void => undefined

  private constructor(address: Address, socket: Socket, signal: AbortSignal) {
    this.address = address
    this.#socket = socket
    const close = (): void => this.close()
    signal.addEventListener('abort', close)
    socket.on('error', () => undefined).on('close', () => signal.removeEventListener('abort', close))
    socket.on('close', () => this.#onChange())
    socket.on('data', (chunk: Buffer) => {
      this.#chunks.push(chunk)
      if ((this.#bytes += chunk.length) >= READ_AHEAD_BYTES) socket.pause()
      this.#onChange()
    })
  }

  /** Errors: E_CONNECT for every temporary failure; E_AUTH, E_TLS, E_MIGRATION. */
  static async open(options: LinkOptions): Promise<ReplicaLink> {
    const {address, login, signal} = options
    const socket = await openSocket(address, {tls: login.tls, signal}).catch((error: unknown) => {
      throw ofSource(error, address)
    })
    const link = new ReplicaLink(address, socket, signal)
    try {
      await link.#shakeHands(options)
      return link
    } catch (error) {
      link.close()
      throw error
    }
  }

  async #shakeHands({login, from, isSnapshotOnly}: LinkOptions): Promise<void> {
    const words = loginOf(login)
    if (words !== null && (await this.#ask(['AUTH', ...words])).startsWith('-'))
      throw ofSource(new KvError('E_AUTH', ''), this.address)
    // Older servers refuse some of these, and work all the same.
    await this.#ask(['CLIENT', 'SETNAME', OWN_CLIENT_NAME])
    await this.#ask(['REPLCONF', 'capa', 'eof', 'capa', 'psync2'])
    await this.#ask(['REPLCONF', 'version', VALKEY_VERSION])
    if (isSnapshotOnly) await this.#ask(['REPLCONF', 'rdb-only', 1])
    const line = await this.#ask(from ? ['PSYNC', from.replicationId, from.offset + 1] : ['PSYNC', '?', -1])
    const [word, id, offset] = line.split(' ')
    this.hasSnapshot = word === '+FULLRESYNC'
    if (this.hasSnapshot) this.position = {replicationId: id!, offset: Number(offset)}
    else if (word === '+CONTINUE' && from) this.position = {...from, replicationId: id ?? from.replicationId}
    else {
      const text = `${formatAddress(this.address)} refuses PSYNC: ${printable(line.slice(1))}`
      if (/^-(LOADING|NOMASTERLINK|BUSY|ERR (BGSAVE|Can't SYNC))/.test(line)) throw new KvError('E_CONNECT', text)
      throw new KvError(
        'E_MIGRATION',
        text,
        'Give its user +psync and +replconf, or copy with `kv migrate start --scan`.',
      )
    }
  }

  #ask(args: readonly Argument[]): Promise<string> {
    this.#socket.write(encodeRequest(args))
    return this.#line()
  }

  /** A master sends empty lines while it prepares a snapshot. */
  async #line(): Promise<string> {
    for (let bytes = NOTHING; ;) {
      const chunk = Buffer.concat(await this.read())
      const end = chunk.indexOf(LF)
      bytes = Buffer.concat([bytes, end < 0 ? chunk : chunk.subarray(0, end)])
      if (bytes.length > LINE_BYTES_MAX)
        throw new KvError('E_PROTOCOL', `${formatAddress(this.address)} is not a Redis server.`)
      if (end < 0) continue
      this.#unread(chunk.subarray(end + 1))
      if (bytes.length > 1) return bytes.toString('latin1').trim()
      bytes = NOTHING
    }
  }

  /** All bytes that have come since the last call; at least one. Errors: E_CONNECT. */
  async read(): Promise<Buffer[]> {
    if (this.#bytes === 0 && !this.#socket.destroyed) {
      const timer = setTimeout(() => this.close(), SILENCE_MS)
      await new Promise<void>((resolve) => (this.#onChange = resolve))
      clearTimeout(timer)
    }
    if (this.#bytes === 0)
      throw new KvError('E_CONNECT', `The replication link to ${formatAddress(this.address)} has ended.`)
    const chunks = this.#chunks
    this.#chunks = []
    this.#bytes = 0
    this.#socket.resume()
    return chunks
  }

  #unread(bytes: Buffer): void {
    if (bytes.length > 0) this.#chunks.unshift(bytes)
    this.#bytes += bytes.length
  }

  /**
   * Writes the snapshot to a file, durably. `total` is 0 if the master does not know it beforehand. Errors: E_CONNECT,
   * and those of the file.
   */
  async saveSnapshot(path: string, onProgress: (done: number, total: number) => void): Promise<void> {
    const head = await this.#line()
    const endMark = head.startsWith('$EOF:') ? Buffer.from(head.slice('$EOF:'.length), 'latin1') : null
    const total = endMark === null ? Number(head.slice(1)) : Infinity
    if (!head.startsWith('$') || !(total > 0))
      throw new KvError('E_CONNECT', `${formatAddress(this.address)} sends no snapshot: ${printable(head)}`)
    await using file = await open(path, 'w', 0o600)
    let [done, tail] = [0, NOTHING]
    while (done < total && !endMark?.equals(tail)) {
      const chunk = Buffer.concat(await this.read())
      const bytes = chunk.subarray(0, Math.min(chunk.length, total - done))
      this.#unread(chunk.subarray(bytes.length))
      await file.writeFile(bytes)
      // The master sends nothing after the end mark until the snapshot is acknowledged.
      if (endMark) tail = Buffer.concat([tail, bytes.subarray(-endMark.length)]).subarray(-endMark.length)
      onProgress((done += bytes.length), endMark ? 0 : total)
    }
    await file.truncate(done - tail.length)
    await file.datasync()
  }

  /** The source's WAIT counts this acknowledgement, so the bytes up to this offset must be on disk. */
  acknowledge(offset: number): void {
    if (!this.#socket.destroyed) this.#socket.write(encodeRequest(['REPLCONF', 'ACK', offset]))
  }

  /** Drops any unread bytes. */
  close(): void {
    this.#chunks = []
    this.#bytes = 0
    this.#socket.destroy()
  }
}
