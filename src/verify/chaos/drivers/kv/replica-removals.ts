/**
 * Reads from a node's log when the cluster map took a replica away from that node's buckets. The cluster's history has
 * no event for that, as long as the replica's node is up.
 */
import {closeSync, existsSync, fstatSync, openSync, readSync} from 'node:fs'

const REMOVAL_LINE = /^\{[^{\n]*"msg":"cluster: replica-removed"\}$/gm

export interface Removal {
  /** Unix ms. */
  readonly time: number
  /** The id of the replica's node. */
  readonly peer: string
}

export class ReplicaRemovals {
  readonly #path: string
  #readBytes = 0
  #removals: Removal[] = []

  constructor(logFile: string) {
    this.#path = logFile
  }

  /** Returns each replica's first removal from this Unix time on, and forgets all earlier ones. */
  since(time: number): Removal[] {
    const logged = (this.#newLines().match(REMOVAL_LINE) ?? []).map((line) => JSON.parse(line) as Removal)
    this.#removals = [...this.#removals, ...logged].filter((removal) => removal.time >= time)
    return [...Map.groupBy(this.#removals, ({peer}) => peer).values()].map(([first]) => first!)
  }

  /** A line that is not complete yet is left for the next call. */
  #newLines(): string {
    if (!existsSync(this.#path)) return ''
    const fd = openSync(this.#path, 'r')
    try {
      const bytes = Buffer.alloc(fstatSync(fd).size - this.#readBytes)
      readSync(fd, bytes, 0, bytes.length, this.#readBytes)
      const end = bytes.lastIndexOf('\n') + 1
      this.#readBytes += end
      return bytes.toString('utf8', 0, end)
    } finally {
      closeSync(fd)
    }
  }
}
