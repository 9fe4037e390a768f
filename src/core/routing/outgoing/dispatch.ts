/** The part of the dispatcher (dispatcher.ts) that a batch sender needs. */
import type {EventLoop} from '../../../tunnel/event-loop.ts'
import type {ForwardingEngine} from '../host.ts'
import type {RetrySessions} from '../../../protocol/retry-sessions.ts'
import type {Stamps} from './stamps.ts'
import type {Carrier} from '../../../tunnel/stream.ts'
import type {Tunnel} from '../../../tunnel/tunnel.ts'

export interface Sender {
  plan(): void
  send(): void
}

export interface Dispatch {
  readonly engine: ForwardingEngine
  readonly loop: EventLoop
  readonly retrySessions: RetrySessions
  readonly stamps: Stamps
  /** False while requests go to the old server of a migration. It does not report a block or a message either. */
  readonly sendsBatches: boolean
  /** True if entry nodes and proxies may be told that CLIENT PAUSE holds a request. */
  readonly reportsPauses: boolean
  /** The open tunnel to this bucket's master, or null if there is none now. */
  tunnelTo(bucket: number): Tunnel | null
  /** The open tunnels to all other nodes that hold data. */
  tunnelsToOthers(): Tunnel[]
  /** True if the tunnel ended because its master was declared down for being busy too long. */
  wasTooBusy(tunnel: Carrier): boolean
  /** `soon` calls the sender's `send` at the end of the turn, and `later` in a few ms. */
  soon(sender: Pick<Sender, 'send'>): void
  later(sender: Sender): void
  /** Calls `closeIdle` every few seconds, until it returns false. */
  watchIdle(streams: {closeIdle(): boolean}): void
  /** Retries the connection's parked request in a few ms. */
  wakeSoon(connection: {wake(): void}): void
  /**
   * Calls `confirm` within about 100 ms. On a busy connection, the next requests have done that work by then at no
   * extra cost.
   */
  confirmSoon(attempts: {confirm(): void}): void
}
