/**
 * The cluster's part in a turn of the event loop. It runs in one callback, after all sockets were read:
 *
 *   apply the peers' packets -> flush the core -> one write to each peer -> write the log
 *   -> send the replies (clients/turn.ts)
 *
 * So a master's replicas work while it writes its log, and a replica acknowledges before it writes its own. If the log
 * cannot be written at once, the replies and acknowledgements that depend on it wait for a later turn. Packets wait for
 * this callback so that a turn can limit how many bytes of them it applies. With `--fsync always` they do not wait: the
 * log then syncs them in the thread pool, and the loop goes on.
 *
 * Published messages do not wait either, as long as the turn's limit allows. Otherwise a SUBSCRIBE or UNSUBSCRIBE that
 * is read after a message would run before it.
 *
 * Hot path: measured by `npm run bench`.
 */
import {SYNC_WINDOW_BYTES} from '../../constants.ts'
import {GROUP_COMMIT_MS} from '../../core/cluster/peer/group-commit.ts'
import {isRelayPacket} from '../../core/cluster/peer/link.ts'
import {DelayedSessions, type FindConnection} from '../clients/delayed-sessions.ts'
import {Turn, type TurnListener} from '../clients/turn.ts'
import type {Cluster} from '../../core/cluster/cluster.ts'
import type {Engine} from '../../core/engine.ts'
import type {JournalFolder} from '../journal/journal-folder.ts'
import type {PeerNet} from '../peer/peer-net.ts'
import type {NodeClock} from './node-clock.ts'

/**
 * A turn applies about this many bytes of packets and leaves the rest for the next turn, so that clients are served
 * between the pieces of a snapshot.
 */
export const APPLY_STEP_BYTES = 64 * 1024
/**
 * A turn keeps applying packets while more than this is queued. Peer sockets never pause, so this bounds the memory.
 */
export const APPLY_WAITING_BYTES_MAX = 2 * SYNC_WINDOW_BYTES

export interface TurnEndParts {
  readonly engine: Pick<Engine, 'setTime'>
  readonly clock: Pick<NodeClock, 'now'>
  readonly net: Pick<PeerNet, 'cork' | 'uncork'>
  readonly journal: Pick<JournalFolder, 'writeNow'> | null
  readonly find: FindConnection
  cluster(): Pick<Cluster, 'journal' | 'receive' | 'flush' | 'record' | 'wrote' | 'gate'> | null
}

/** A packet, or a callback that reports an opened or closed peer connection. */
type Arrival = {readonly from: string; readonly incarnation: string; readonly bytes: Buffer} | (() => void)

export class TurnEnd implements TurnListener {
  readonly turn = new Turn(this)
  readonly delayed: DelayedSessions
  readonly #parts: TurnEndParts
  #arrivals: Arrival[] = []
  #waitingBytes = 0
  /** How much of APPLY_STEP_BYTES this turn has not used yet. */
  #stepBytesLeft = APPLY_STEP_BYTES
  #gathering: NodeJS.Timeout | null = null
  /** True during `onEnd`. Sessions released then are flushed in the same turn, so they need no further one. */
  #isFlushing = false

  constructor(parts: TurnEndParts) {
    this.#parts = parts
    this.delayed = new DelayedSessions(parts.find)
  }

  /** Schedules `onEnd`, because there is work that peers or clients are waiting for. */
  soon(): void {
    this.turn.endSoon()
  }

  /** Called after a session was added to `delayed`. Makes sure that a turn flushes it. */
  released(): void {
    if (!this.#isFlushing) this.soon()
  }

  /** Queues a peer's packet, and takes ownership of `bytes`. */
  receive(from: string, incarnation: string, bytes: Buffer): void {
    this.#arrivals.push({from, incarnation, bytes})
    this.#waitingBytes += bytes.length
    if (this.#parts.cluster()?.journal?.mode === 'always') this.applyAll()
    else if (isRelayPacket(bytes)) this.#stepBytesLeft = this.#apply(this.#stepBytesLeft)
    this.soon()
  }

  /** Calls `run` after the queued packets are applied. They cannot be applied now, because the core may be running. */
  afterPackets(run: () => void): void {
    if (this.#arrivals.length === 0) run()
    else this.#arrivals.push(run)
  }

  /** Applies all queued packets. Must not be called from within the cluster core. */
  applyAll(): void {
    this.#apply(Infinity)
  }

  /** Discards the queued packets, because the cluster core that they were meant for is gone. */
  forget(): void {
    this.#arrivals = []
    this.#waitingBytes = 0
  }

  /** Returns what is left of `stepBytes`. */
  #apply(stepBytes: number): number {
    const {engine, clock} = this.#parts
    let left = stepBytes
    while (left > 0 || this.#waitingBytes > APPLY_WAITING_BYTES_MAX) {
      const arrival = this.#arrivals.shift()
      if (!arrival) break
      if (typeof arrival === 'function') {
        arrival()
        continue
      }
      const {from, incarnation, bytes} = arrival
      this.#waitingBytes -= bytes.length
      left -= bytes.length
      engine.setTime(Date.now())
      this.#parts.cluster()?.receive(from, incarnation, bytes, clock.now())
    }
    return left
  }

  onEnd(): void {
    this.#isFlushing = true
    this.#parts.net.cork()
    this.#apply(this.#stepBytesLeft)
    this.#stepBytesLeft = APPLY_STEP_BYTES
    this.#flush()
    this.#isFlushing = false
    this.delayed.flush()
    if (this.#arrivals.length > 0) this.soon()
  }

  #flush(): void {
    this.#send()
    this.#write()
  }

  /**
   * With `--fsync always` a journal write is durable on return, so the core is flushed again to report that at once.
   */
  #write(): void {
    const {journal, clock} = this.#parts
    if (journal === null) return
    const isSynced = journal.writeNow()
    if (this.#parts.cluster()?.wrote(clock.now()) || isSynced) this.#send()
  }

  #send(): void {
    const {net, clock} = this.#parts
    net.cork()
    this.#parts.cluster()?.flush(clock.now())
    net.uncork()
    this.#awaitGroup()
  }

  #awaitGroup(): void {
    if (this.#gathering !== null || !this.#parts.cluster()?.gate.groupCommit.isGathering) return
    this.#gathering = setTimeout(() => {
      this.#gathering = null
      this.soon()
    }, GROUP_COMMIT_MS)
  }

  /** Writes the journal before replies are sent, so that a crash of this process loses no acknowledged change. */
  beforeSend(): void {
    const cluster = this.#parts.cluster()
    if (!cluster?.journal?.isOn) return
    if (cluster.journal.mode === 'always') return this.#flush()
    cluster.record(this.#parts.clock.now())
    this.#write()
  }
}
