/** What carries the bytes of one session: a socket of its own, or a stream of a tunnel (tunnel/stream.ts). */
import {linger} from './linger.ts'
import {Sender} from './sender.ts'
import type {Socket} from 'node:net'

/** Its way out; sender.ts says what each does. */
export type Outlet = Pick<Sender, 'unreadBytes' | 'send' | 'give' | 'end' | 'closed'>

export interface Transport extends Outlet {
  readonly isDestroyed: boolean
  /** Reads on, after `Connection.receive` has said false. */
  resume(): void
  destroy(): void
}

export class SocketTransport extends Sender implements Transport {
  readonly socket: Socket

  constructor(socket: Socket, dropped: (bytes: number) => void) {
    super(socket, dropped)
    this.socket = socket
  }

  get isDestroyed(): boolean {
    return this.socket.destroyed
  }

  resume(): void {
    this.socket.resume()
  }

  override end(): void {
    super.end()
    // Read on, to see the client's end; what it still says is for nobody.
    this.socket.resume()
    linger(this.socket)
  }

  destroy(): void {
    this.socket.destroy()
  }
}
