/**
 * What Raft may tell processes that do not reach the feature level. One that was a member until a moment ago, or whose node has just gone back to an older version, may
 * still be connected when the level rises. It would pass over the entry as if it were not there, and might leave a snapshot of that on its disk, for a newer process
 * to go on from (the simulator's seed 1028). So it never learns that the entry is committed; and after that it hears nothing more.
 */
import {levelOf} from '../../../base/feature-level.ts'
import {encodeMessage} from '../../consensus/message-codec.ts'
import {MESSAGE_RAFT} from '../../peer/message.ts'
import type {Link} from '../../peer/link.ts'
import type {RaftMessage} from '../../consensus/types.ts'
import type {ClusterMap} from '../map/cluster-map.ts'
import type {MapEntry} from '../map/entry.ts'

export class OlderPeers {
  /** Where the last entry `level` stands that was proposed here. */
  #raisedAt = Infinity

  /** Proposed here, at this index. */
  note({type}: MapEntry, index: number): void {
    if (type === 'level') this.#raisedAt = index
  }

  /** Sends what the peer may hear of the message, if it is connected. `applied`: the last entry that `map` has. */
  send(link: Link | null, message: RaftMessage, map: ClusterMap, applied: number): void {
    const said = link && this.#mayHear(link.incarnation, message, map, applied)
    if (said) link.sendLoose(MESSAGE_RAFT, encodeMessage(said))
  }

  #mayHear(incarnation: string, message: RaftMessage, map: ClusterMap, applied: number): RaftMessage | null {
    if (levelOf(incarnation) < map.level) return null
    const isOpen = applied < this.#raisedAt
    if (message.type !== 'append' || !isOpen || message.commit < this.#raisedAt) return message
    // Whoever reaches the next level, too, hears of it with the next message.
    return {...message, commit: this.#raisedAt - 1}
  }
}
