/**
 * The cluster's history. It is part of the cluster map, so every node has the same one, and Raft keeps it on disk.
 *
 * Each kind of event has its own limit. So a flood of one kind pushes out only older events of that kind, and the whole
 * history adds less than 1 MB to a snapshot of the map.
 */
import {
  isEventKind,
  type EventFacts,
  type EventKind,
  type HistoryEvent,
  type TimedEvent,
} from '../../../base/monitoring/cluster-event.ts'
import {printable} from '../../../base/monitoring/printable.ts'

/** The limit for each kind of event, in bytes of JSON. That is about 250 events. */
export const KIND_BYTES_MAX = 64 * 1024
const TEXT_CHARS_MAX = 400
const BY_CHARS_MAX = 120

/** The number of a node's last report that was added to the history. */
interface Receipt {
  readonly node: string
  readonly incarnation: string
  readonly number: number
}

export interface HistorySnapshot {
  readonly events: readonly HistoryEvent[]
  readonly receipts: readonly Receipt[]
}

/** Events that one node has seen. A process numbers its reports from 1, so that a repeated entry adds nothing. */
export interface ReportsEntry {
  readonly type: 'events'
  readonly node: string
  readonly incarnation: string
  /** The number of the first report. */
  readonly first: number
  readonly reports: readonly TimedEvent[]
}

export function isEventList(value: unknown): value is readonly TimedEvent[] {
  const isEvent = (one: Partial<TimedEvent> | null): boolean =>
    isEventKind(one?.kind) && typeof one.text === 'string' && Number.isSafeInteger(one.time)
  return Array.isArray(value) && value.every(isEvent)
}

export function isHistorySnapshot({events, receipts}: HistorySnapshot): boolean {
  const isReceipt = (one: Partial<Receipt> | null): boolean => Number.isSafeInteger(one?.number)
  const isNumbered = isEventList(events) && events.every(({id}) => Number.isSafeInteger(id))
  return isNumbered && Array.isArray(receipts) && receipts.every(isReceipt)
}

/** The event as it is stored and logged. Its text may hold a client's bytes, so it is escaped and cut. */
export function timed({kind, text, by, ...rest}: EventFacts, time: number): TimedEvent {
  const safe = {text: printable(text, TEXT_CHARS_MAX), ...(by !== undefined && {by: printable(by, BY_CHARS_MAX)})}
  return {time, kind, ...rest, ...safe}
}

export class History {
  /** The events, in ascending order of id. */
  readonly #events: HistoryEvent[]
  readonly #bytes = new Map<EventKind, number>()
  #receipts: readonly Receipt[]

  constructor(snapshot?: HistorySnapshot) {
    this.#events = [...(snapshot?.events ?? [])]
    this.#receipts = snapshot?.receipts ?? []
    for (const event of this.#events) this.#count(event, 1)
  }

  get lastId(): number {
    return this.#events.at(-1)?.id ?? 0
  }

  /** The events with a higher id. */
  after(id: number): readonly HistoryEvent[] {
    return this.#events.slice(this.#events.findLastIndex((event) => event.id <= id) + 1)
  }

  findLast(isWanted: (event: HistoryEvent) => boolean): HistoryEvent | undefined {
    return this.#events.findLast(isWanted)
  }

  add(timedEvent: TimedEvent): void {
    const event = {id: this.lastId + 1, ...timedEvent}
    const events = this.#events
    const isOfKind = ({kind}: HistoryEvent): boolean => kind === event.kind
    let bytes = this.#count(event, 1)
    while (bytes > KIND_BYTES_MAX && events.some(isOfKind))
      bytes = this.#count(events.splice(events.findIndex(isOfKind), 1)[0]!, -1)
    events.push(event)
  }

  /** How many reports of this process have been added. */
  reportCount(incarnation: string): number {
    return this.#receipts.find((receipt) => receipt.incarnation === incarnation)?.number ?? 0
  }

  /**
   * Adds the reports that are not in the history yet. `isMember` checks whether an incarnation is in the cluster map.
   * The reports and receipts of other incarnations are dropped.
   */
  addReports(entry: ReportsEntry, isMember: (node: string, incarnation: string) => boolean): void {
    const {node, incarnation, first, reports} = entry
    const fresh = reports.slice(Math.max(0, this.reportCount(incarnation) - first + 1))
    if (fresh.length === 0 || !isMember(node, incarnation)) return
    for (const report of fresh) this.add(report)
    const others = this.#receipts.filter((other) => other.node !== node && isMember(other.node, other.incarnation))
    this.#receipts = [...others, {node, incarnation, number: first + reports.length - 1}]
  }

  /** Returns undefined if the history is empty. */
  toSnapshot(): HistorySnapshot | undefined {
    return this.#events.length === 0 ? undefined : {events: this.#events, receipts: this.#receipts}
  }

  /** Adds the event's size to the total of its kind, or subtracts it. Returns the new total. */
  #count(event: HistoryEvent, sign: 1 | -1): number {
    const bytes = (this.#bytes.get(event.kind) ?? 0) + sign * Buffer.byteLength(JSON.stringify(event))
    this.#bytes.set(event.kind, bytes)
    return bytes
  }
}
