/**
 * Limits what Raft tells processes that do not support the feature level. A former member, or a node that was just
 * downgraded, may still be connected when the level rises. It would skip the entry, and might write a snapshot without
 * it, from which a newer process could later start. So it is never told that the entry is committed, and it gets no
 * messages after that.
 */
import {levelOf} from '../../../base/feature-level.ts'
import {encodeMessage} from '../consensus/message-codec.ts'
import {MESSAGE_RAFT} from '../peer/message.ts'
import type {Link} from '../peer/link.ts'
import type {RaftMessage} from '../consensus/types.ts'
import type {ClusterMap} from '../map/cluster-map.ts'
import type {MapEntry} from '../map/entry.ts'

export class OlderPeers {
  /** The Raft index of the last `level` entry that this node proposed. */
  #raisedAt = Infinity

  /** Notes that this node, as leader, has appended an entry at this index. */
  note({type}: MapEntry, index: number): void {
    if (type === 'level') this.#raisedAt = index
  }

  /**
   * Sends a Raft message to a connected peer, within the limits for older peers. `applied` is the last index applied to
   * `map`.
   */
  send(link: Link | null, message: RaftMessage, map: ClusterMap, applied: number): void {
    const said = link && this.#mayHear(link.incarnation, message, map, applied)
    if (said) link.sendLoose(MESSAGE_RAFT, encodeMessage(said))
  }

  #mayHear(incarnation: string, message: RaftMessage, map: ClusterMap, applied: number): RaftMessage | null {
    if (levelOf(incarnation) < map.level) return null
    const isOpen = applied < this.#raisedAt
    if (message.type !== 'append' || !isOpen || message.commit < this.#raisedAt) return message
    // Hold the commit index below the `level` entry. Peers that support the new level get it with a later message.
    return {...message, commit: this.#raisedAt - 1}
  }
}
