/** The requests that are blocked on one key, in arrival order. */
import type {Watcher} from '../../storage/changes/watches.ts'

export class WaitedKey<Blocked extends {readonly group: string | undefined}> implements Watcher {
  readonly watched = new Set<string>()
  readonly blocked = new Set<Blocked>()
  /** The number of blocked requests of each consumer group. */
  readonly groups = new Map<string, number>()
  readonly bytes: Buffer
  readonly bucket: number
  readonly #changed: (key: WaitedKey<Blocked>) => void

  constructor(bytes: Buffer, bucket: number, changed: (key: WaitedKey<Blocked>) => void) {
    this.bytes = bytes
    this.bucket = bucket
    this.#changed = changed
  }

  add(blocked: Blocked): void {
    if (!this.blocked.has(blocked)) this.#count(blocked, 1)
    this.blocked.add(blocked)
  }

  delete(blocked: Blocked): void {
    if (this.blocked.delete(blocked)) this.#count(blocked, -1)
  }

  #count({group}: Blocked, change: number): void {
    if (group === undefined) return
    const count = (this.groups.get(group) ?? 0) + change
    if (count === 0) this.groups.delete(group)
    else this.groups.set(group, count)
  }

  get isDirty(): boolean {
    return false
  }

  set isDirty(isDirty: boolean) {
    if (isDirty) this.#changed(this)
  }
}
