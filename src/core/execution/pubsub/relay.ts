/**
 * Relays published messages between nodes. The messages of a turn are sent at its end, as one loose packet to each peer (peer/link.ts). They are not retried or
 * stored, and never delay replication. A peer that is slow and already has much output pending is skipped, so its subscribers miss these messages.
 *
 *   PUBLISH   any number of: channelLength u32, messageLength u32, channel, message
 *
 * From feature level 5 on the two highest bits of channelLength say whom the message is for (TO_* of pubsub.ts).
 *
 * Nodes that hold no buckets (voters, data logs) have no subscribers and are sent nothing, unless they have a standalone port.
 *
 * Channel and message together may have 32 MB, which is Redis' limit for a subscriber's output. A larger packet would delay heartbeats.
 */
import {RELAY_GATHER_BYTES, RELAY_QUEUE_BYTES_MAX} from '../../../constants.ts'
import {MESSAGE_PUBLISH} from '../../cluster/peer/message.ts'
import {Roster, hasSubscribers} from './roster.ts'
import {TO_ALL} from './pubsub.ts'
import {LEVEL_DATABASES} from '../database/databases.ts'
import type {PubSub, Relay} from './pubsub.ts'
import type {RelayContext} from '../../cluster/engine-port.ts'

const HEAD_BYTES = 8
const AUDIENCE_SHIFT = 30
const LENGTH_MASK = (1 << AUDIENCE_SHIFT) - 1

export class PeerRelay implements Relay {
  readonly roster: Roster
  readonly #pubsub: PubSub
  readonly #c: RelayContext
  #gathered: Buffer[] = []
  #bytes = 0
  /** Times that a peer was passed over. */
  dropped = 0

  constructor(pubsub: PubSub, context: RelayContext) {
    this.#pubsub = pubsub
    this.#c = context
    this.roster = new Roster(pubsub, context)
    pubsub.relay = this
  }

  /** The bytes are copied. */
  publish(channel: Buffer, message: Buffer, audience = TO_ALL): void {
    if (audience !== TO_ALL && this.#c.map().level < LEVEL_DATABASES) return
    if (this.#bytes === 0 && this.#peers().length === 0) return
    const head = Buffer.allocUnsafe(HEAD_BYTES)
    head.writeInt32LE(channel.length | (audience << AUDIENCE_SHIFT), 0)
    head.writeUInt32LE(message.length, 4)
    const frame = Buffer.concat([head, channel, message])
    this.#gathered.push(frame)
    this.#bytes += frame.length
    if (this.#bytes >= RELAY_GATHER_BYTES) this.flush()
    else this.#c.host.flushSoon()
  }

  /** Sends what has gathered. */
  flush(): void {
    this.roster.flush()
    if (this.#bytes === 0) return
    const body = this.#gathered.length === 1 ? this.#gathered[0]! : Buffer.concat(this.#gathered)
    this.#gathered = []
    this.#bytes = 0
    for (const id of this.#peers()) {
      const link = this.#c.links.connectedTo(id)
      if (link && this.#c.host.queuedBytes(id) <= RELAY_QUEUE_BYTES_MAX) link.sendLoose(MESSAGE_PUBLISH, body)
      else this.dropped++
    }
  }

  /** Ids of the other nodes that serve clients; none while this one is no member. */
  #peers(): string[] {
    const {selfId} = this.#c
    const members = this.#c.map().members.filter((member) => member !== null)
    if (!members.some(({id}) => id === selfId)) return []
    return members.filter((member) => hasSubscribers(member) && member.id !== selfId).map(({id}) => id)
  }

  /** A packet of a peer: its messages are for subscribers here. A damaged rest is passed over. */
  receive(body: Buffer): void {
    for (let at = 0; at + HEAD_BYTES <= body.length;) {
      const word = body.readInt32LE(at)
      const channelEnd = at + HEAD_BYTES + (word & LENGTH_MASK)
      const end = channelEnd + body.readUInt32LE(at + 4)
      if (end > body.length) return
      this.#pubsub.deliver(
        body.subarray(at + HEAD_BYTES, channelEnd),
        body.subarray(channelEnd, end),
        word >>> AUDIENCE_SHIFT,
      )
      at = end
    }
  }
}
