/** What a batch sender needs from the dispatcher (dispatcher.ts). */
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
  /** Names this process. */
  readonly name: string
  readonly retrySessions: RetrySessions
  readonly stamps: Stamps
  /** False below feature level 8, and while requests go to the old server of a migration: older/ has that protocol. */
  readonly sendsBatches: boolean
  /** True if every master reports that a request has blocked or published. */
  readonly getsNotices: boolean
  /** The open tunnel to the master of this bucket; null: there is none now. */
  tunnelTo(bucket: number): Tunnel | null
  /** The open tunnels to all other nodes that hold data. */
  tunnelsToOthers(): Tunnel[]
  /** True if the tunnel ended because its master was declared down while it was busy. */
  wasTooBusy(tunnel: Carrier): boolean
  /** Have `send` called at the end of the turn, and in a few ms. */
  soon(sender: Pick<Sender, 'send'>): void
  later(sender: Sender): void
  /** Have `closeIdle` called every few seconds, until it returns false. */
  watchIdle(streams: {closeIdle(): boolean}): void
  /** Have the connection's parked request tried again in a few ms. */
  wakeSoon(connection: {wake(): void}): void
  /** Have `confirm` called within about 100 ms. A busy connection has done that work by then, at no cost. */
  confirmSoon(attempts: {confirm(): void}): void
}
