/**
 * Tells clients which buckets have a new master after a handoff or failover, so that they stop asking a node that is
 * gone. Clients opt in with CLIENT MAINT_NOTIFICATIONS ON, under RESP3:
 *
 *   ["SMIGRATED", seq, [[source "host:port", target "host:port", "123,456,789-1000"], ...]]
 *
 * The format is the one that node-redis parses (`EnterpriseMaintenanceManager.parseSMigratedPush`). Changes are batched
 * per turn. `seq` is the map's revision, and node-redis skips a number that it has already seen from any node. That
 * loses nothing, because each node's notices up to a revision contain all changes up to it.
 */
import {BUCKET_COUNT} from '../../../constants.ts'
import {NO_DATABASE} from '../command/database-indexes.ts'
import {NO_NODE} from '../../cluster/map/layout.ts'
import {formatBuckets} from '../../../base/bucket-ranges.ts'
import type {Host} from '../host.ts'
import type {ClusterMap} from '../../cluster/map/cluster-map.ts'

export class MoveNotices {
  readonly #host: Pick<Host, 'sessions' | 'push'>
  /** The master of each bucket, as clients last learned it. */
  readonly #told = new Uint8Array(BUCKET_COUNT).fill(NO_NODE)
  /** `host:port host:tlsPort` for each member index, including members that have left. */
  readonly #addresses: string[] = []
  /** The moved buckets, keyed by the addresses of their source and target. */
  readonly #moves = new Map<string, number[]>()
  #revision = 0

  constructor(host: Pick<Host, 'sessions' | 'push'>) {
    this.#host = host
  }

  /** Records a change of the cluster map in these buckets, or in all if `buckets` is null. */
  note(map: ClusterMap, buckets: readonly number[] | null): void {
    this.#revision = map.revision
    const before = [...this.#addresses]
    for (const {index, host, port, tlsPort = port} of map.members.filter((member) => member !== null))
      this.#addresses[index] = `${host}:${port} ${host}:${tlsPort}`
    if (buckets === null) for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) this.#noteBucket(map, bucket, before)
    else for (const bucket of buckets) this.#noteBucket(map, bucket, before)
  }

  /** Sends the recorded moves to the clients that opted in. */
  flush(): void {
    if (this.#moves.size === 0) return
    const moves = [...this.#moves].map(([ends, buckets]) => {
      const [source, tlsSource, target, tlsTarget] = ends.split(' ')
      const ranges = formatBuckets([...new Set(buckets)].sort((a, b) => a - b))
      return {plain: [source!, target!, ranges], tls: [tlsSource!, tlsTarget!, ranges]}
    })
    this.#moves.clear()
    for (const session of this.#host.sessions()) {
      if (!session.wantsMaintenance || session.proto !== 3 || session.database !== NO_DATABASE) continue
      this.#host.push(session, (out) => {
        out.push(3)
        out.bulkString('SMIGRATED')
        out.integer(this.#revision)
        out.array(moves.length)
        for (const {plain, tls} of moves) {
          const move = session.isOfTlsPort ? tls : plain
          out.array(move.length)
          for (const part of move) out.bulkString(part)
        }
      })
    }
  }

  #noteBucket(map: ClusterMap, bucket: number, before: readonly string[]): void {
    const from = this.#told[bucket]!
    const to = map.master[bucket]!
    if (from === to || to === NO_NODE) return
    this.#told[bucket] = to
    if (from === NO_NODE) return
    // Use the source's previous address, which clients know. Its index may belong to another member by now.
    const ends = `${before[from] ?? this.#addresses[from]!} ${this.#addresses[to]!}`
    const list = this.#moves.get(ends)
    if (!list) this.#moves.set(ends, [bucket])
    else list.push(bucket)
  }
}
