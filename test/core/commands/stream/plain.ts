/**
 * A plain model of streams: entries in an array, groups and what is pending in maps. Ids are `<ms>-0`, so that a number
 * stands for one.
 */
import type {Plain} from '../../support.ts'

interface PlainPending {
  consumer: string
  deliveries: number
}

interface PlainGroup {
  last: number
  readonly consumers: Set<string>
  readonly pending: Map<number, PlainPending>
}

export class PlainStream {
  entries: (readonly [id: number, value: string])[] = []
  last = 0
  readonly groups = new Map<string, PlainGroup>()

  copy(): PlainStream {
    const copy = new PlainStream()
    copy.entries = [...this.entries]
    copy.last = this.last
    for (const [name, {last, consumers, pending}] of this.groups) {
      const entries = [...pending].map(([id, one]) => [id, {...one}] as const)
      copy.groups.set(name, {last, consumers: new Set(consumers), pending: new Map(entries)})
    }
    return copy
  }

  add(id: number, value: string): Plain {
    this.entries.push([id, value])
    this.last = id
    return `${id}-0`
  }

  delete(ids: readonly number[]): number {
    const before = this.entries.length
    const gone = new Set(ids)
    this.entries = this.entries.filter(([id]) => !gone.has(id))
    return before - this.entries.length
  }

  trim(length: number): number {
    const excess = Math.max(0, this.entries.length - length)
    this.entries.splice(0, excess)
    return excess
  }

  trimBelow(id: number): number {
    return this.trim(this.entries.filter(([other]) => other >= id).length)
  }

  range(first: number, last: number, count = Infinity): Plain {
    return reply(this.entries.filter(([id]) => id >= first && id <= last).slice(0, count))
  }

  reverse(first: number, last: number, count = Infinity): Plain {
    return reply(
      this.entries
        .filter(([id]) => id >= first && id <= last)
        .reverse()
        .slice(0, count),
    )
  }

  group(name: string): PlainGroup {
    let group = this.groups.get(name)
    if (!group) this.groups.set(name, (group = {last: 0, consumers: new Set(), pending: new Map()}))
    return group
  }

  /** XREADGROUP with `>`; null: there is nothing. */
  read(name: string, consumer: string, count: number): Plain {
    const group = this.group(name)
    group.consumers.add(consumer)
    const given = this.entries.filter(([id]) => id > group.last).slice(0, count)
    for (const [id] of given) {
      group.pending.set(id, {consumer, deliveries: 1})
      group.last = id
    }
    return given.length === 0 ? null : reply(given)
  }

  acknowledge(name: string, ids: readonly number[]): number {
    return ids.filter((id) => this.group(name).pending.delete(id)).length
  }

  /** XCLAIM with JUSTID. */
  claim(name: string, consumer: string, ids: readonly number[]): Plain {
    const group = this.group(name)
    group.consumers.add(consumer)
    const claimed: Plain[] = []
    for (const id of ids) {
      const pending = group.pending.get(id)
      if (!pending) continue
      if (this.entries.some(([other]) => other === id)) {
        pending.consumer = consumer
        claimed.push(`${id}-0`)
      } else group.pending.delete(id)
    }
    return claimed
  }

  deleteConsumer(name: string, consumer: string): number {
    const group = this.group(name)
    const own = [...group.pending].filter(([, pending]) => pending.consumer === consumer)
    for (const [id] of own) group.pending.delete(id)
    group.consumers.delete(consumer)
    return own.length
  }

  /** XPENDING of all. */
  summary(name: string): Plain {
    const {pending} = this.group(name)
    if (pending.size === 0) return [0, null, null, null]
    const ids = [...pending.keys()].sort((a, b) => a - b)
    const counts = new Map<string, number>()
    for (const {consumer} of pending.values()) counts.set(consumer, (counts.get(consumer) ?? 0) + 1)
    const consumers = [...counts].sort(([a], [b]) => (a < b ? -1 : 1)).map(([one, count]) => [one, String(count)])
    return [pending.size, `${ids[0]!}-0`, `${ids.at(-1)!}-0`, consumers]
  }

  /** XPENDING with a range, without the times. */
  pendingOf(name: string, consumer: string | null, first: number, count: number): Plain {
    return [...this.group(name).pending]
      .filter(([id, pending]) => id >= first && (consumer === null || pending.consumer === consumer))
      .sort(([a], [b]) => a - b)
      .slice(0, count)
      .map(([id, pending]) => [`${id}-0`, pending.consumer, 0, pending.deliveries])
  }
}

function reply(entries: PlainStream['entries']): Plain {
  return entries.map(([id, value]) => [`${id}-0`, ['field', value]])
}
