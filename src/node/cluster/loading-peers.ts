/**
 * Polls nodes that are still loading their log. After all copies of a bucket have failed, the leader waits for those
 * that may have newer data (core/cluster/recovery/recovery.ts). A node that is reading a large log has not rejoined yet
 * and cannot ask the leader to wait. But its client port reports its progress, so the leader asks there, and waits
 * while the node makes progress.
 */
import {isError, replyText} from '../../client/protocol/reply.ts'
import {askNode, type NodeAccess} from './ask-node.ts'
import type {Address} from '../../base/address.ts'
import type {Cluster} from '../../core/cluster/cluster.ts'

const ASK_MS = 1_000

export class LateReaders {
  #askedAt = Number.NEGATIVE_INFINITY
  /** The bytes that each node had loaded at its last poll, by node id. */
  readonly #read = new Map<string, number>()

  /** Call this on every tick. It polls the awaited nodes at most once per ASK_MS. */
  look(cluster: Cluster, access: NodeAccess): void {
    const awaited = cluster.leader?.recovery.awaited ?? []
    if (awaited.length === 0 || cluster.now - this.#askedAt < ASK_MS) return
    this.#askedAt = cluster.now
    for (const {id, host, port} of awaited) {
      void bytesRead({host, port}, access).then((bytes) => {
        if (bytes === null || bytes <= (this.#read.get(id) ?? -1)) return
        this.#read.set(id, bytes)
        cluster.leader?.recovery.noteReading(id, cluster.now)
      })
    }
  }
}

/** Returns how many bytes of its log the node has loaded, or null if it is unreachable or not loading. */
async function bytesRead(address: Address, access: NodeAccess): Promise<number | null> {
  try {
    const {reply} = await askNode(address, ['INFO', 'persistence'], access, ASK_MS)
    const digits = isError(reply) ? undefined : /^loading_loaded_bytes:(\d+)/m.exec(replyText(reply) ?? '')?.[1]
    return digits === undefined ? null : Number(digits)
  } catch {
    return null
  }
}
