/** One connection of a session to a node. uplink.ts opens it and does its handshake. */
import type {Entry} from '../../protocol/proxy-talk.ts'
import type {Channel} from '../host.ts'
import type {Endpoint} from '../nodes/node-list.ts'
import type {ReplyReader} from './reply-reader.ts'

export class Link {
  readonly endpoint: Endpoint
  readonly channel: Channel
  readonly reader: ReplyReader
  readonly openedAtMs: number
  isShakingHands = true
  takesBatches = false
  stamp = 0
  helloAtMs = 0
  /**
   * `token` names the connection in KVBATCH ATTACH, and `entry` is the node's reply. It is null for a node before 0.9.
   */
  token = ''
  entry: Entry | null = null
  /** True if no further flight may begin on this connection. */
  isSpent = false

  constructor(endpoint: Endpoint, channel: Channel, reader: ReplyReader, nowMs: number) {
    this.endpoint = endpoint
    this.channel = channel
    this.reader = reader
    this.openedAtMs = nowMs
    endpoint.sessionCount++
  }

  get hasNotices(): boolean {
    return this.entry !== null && this.endpoint.status?.hasNotices === true
  }

  close(): void {
    this.reader.isStopped = true
    this.channel.destroy()
    this.endpoint.sessionCount--
  }
}
