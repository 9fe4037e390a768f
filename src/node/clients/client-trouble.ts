/**
 * Logs why clients are refused or disconnected, and what to do about it. The first case is logged at once. One cause
 * may hit thousands of clients, so later cases are logged at intervals, with their count.
 */
import type {Session} from '../../core/execution/session/session.ts'
import type {NodeLog} from '../log.ts'

const QUIET_MS = 10_000

interface Told {
  /** When this kind of problem was last logged, in monotonic ms. */
  at: number
  /** How often the problem has occurred since it was last logged. */
  count: number
}

export class ClientTrouble {
  readonly #log: NodeLog
  readonly #told = new Map<string, Told>()

  constructor(log: NodeLog) {
    this.#log = log
  }

  /** Logs a client that was disconnected because it had `bytes` of unread output. */
  tooSlow({address, name, subscriptions}: Session, bytes: number): void {
    const kind = subscriptions === null ? 'normal' : 'pubsub'
    const cure = `let it read faster, or raise its limit: CONFIG SET client-output-buffer-limit "${kind} <bytes> 0 0"`
    this.#say(
      'slow',
      {client: address, name, unreadBytes: bytes},
      `a client does not read its replies, and was disconnected: ${cure}`,
    )
  }

  /** Logs a client that was evicted at `maxmemory-clients`. `bytes` is the memory that it used. */
  evicted({address, name}: Session, bytes: number): void {
    const cure = 'raise maxmemory-clients, or exempt the client with CLIENT NO-EVICT ON'
    this.#say(
      'evicted',
      {client: address, name, bytes},
      `clients take too much memory, so the largest was disconnected: ${cure}`,
    )
  }

  tooMany(maxClients: number): void {
    const cure = 'close some, or allow more: --max-clients, CONFIG SET maxclients'
    this.#say('many', {maxClients}, `a client was rejected, because the client limit is reached: ${cure}`)
  }

  /** Logs a client that was rejected by the port's rules for TLS, certificates or protected mode. */
  refused(address: string, why: string): void {
    this.#say(why, {client: address}, `a client was rejected: ${why}`)
  }

  /** Logs a failure to accept a connection. */
  notAccepted({code, message}: NodeJS.ErrnoException): void {
    if (code === 'EMFILE' || code === 'ENFILE') {
      const cure = 'raise the limit before the node starts: ulimit -n 65536, or LimitNOFILE=65536 in its systemd unit'
      this.#say(code, {code}, `a client was rejected, because this process is at its limit of open files: ${cure}`)
    } else this.#say(String(code), {code}, `a client could not be accepted: ${message}`)
  }

  #say(kind: string, fields: object, message: string): void {
    const now = performance.now()
    const told = this.#told.get(kind)
    if (told && now - told.at < QUIET_MS) {
      told.count++
      return
    }
    this.#log.warn(told && told.count > 0 ? {...fields, alsoMet: told.count} : fields, message)
    this.#told.set(kind, {at: now, count: 0})
  }
}
