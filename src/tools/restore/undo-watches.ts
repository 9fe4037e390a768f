/** The connections on which the masters watch for deletions while an undo runs (KVUNDO WATCH). */
import {formatBuckets} from '../../base/bucket-ranges.ts'
import {Connection} from '../../client/connection/connection.ts'
import {replyText} from '../../client/protocol/reply.ts'
import {isPassing} from '../migrate/target.ts'
import type {Aftermath} from '../../datalog/rebuild/undo-picker.ts'
import type {WatchedBuckets} from '../../protocol/undo.ts'
import type {ClusterLink} from '../cluster/cluster-link.ts'

/** The connections must not look idle while the log is read, because the setting `timeout` would close them. */
const PING_MS = 500

export class UndoWatches {
  readonly #connections: Connection[] = []
  #watched: WatchedBuckets = []
  readonly #timer = setInterval(() => {
    for (const connection of this.#connections) connection.send(['PING']).catch(() => undefined)
  }, PING_MS)

  /** Leaves out a master that does not answer, whose buckets then refuse the undo's keys. Errors: E_REPLY. */
  async begin(link: ClusterLink, id: string, buckets: readonly number[]): Promise<void> {
    const state = await link.state()
    const masters = state.members.filter(({isDown, masters: count}) => !isDown && count > 0)
    for (const {id: node, host, port} of masters) {
      try {
        const connection = await Connection.connect(node === state.self ? link.address : {host, port}, link.access)
        this.#connections.push(connection)
        const reply = await connection.call(['KVUNDO', 'WATCH', id, formatBuckets(buckets)])
        this.#watched = this.#watched.concat(JSON.parse(replyText(reply)!) as WatchedBuckets)
      } catch (error) {
        if (!isPassing(error)) throw error
      }
    }
  }

  /** Those of the buckets in which the log ends before the watch begins, so that it may lack deletions. */
  behind(log: Aftermath, isWanted: (bucket: number) => boolean): number[] {
    const isBehind = ([bucket, epoch, seq]: WatchedBuckets[number]): boolean =>
      isWanted(bucket) && (log.epoch[bucket]! < epoch || (log.epoch[bucket] === epoch && log.seq[bucket]! < seq))
    return this.#watched.filter(isBehind).map(([bucket]) => bucket)
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer)
    for (const connection of this.#connections) connection.close()
  }
}
