/**
 * Every node tells every other its memory limit, its use and the sizes of its buckets. So a new leader can plan at
 * once, and any node can answer an operator. A cluster in which no node has a limit sends nothing.
 *
 * The reports are loose messages and not entries of the Raft log: they change all the time, and need no agreement.
 */
import {BUCKET_COUNT} from '../../../constants.ts'
import {MESSAGE_MEMORY} from '../peer/message.ts'
import {noneHeld, MemoryBudget} from '../planner/memory-budget.ts'
import {decodeReport, encodeReport, type MemoryReport} from './report-codec.ts'
import type {Link} from '../peer/link.ts'
import type {ClusterMap} from '../map/cluster-map.ts'
import type {MemberInfo} from '../map/member.ts'
import type {NodeMemory} from '../planner/memory-budget.ts'

/** The minimum time between two reports. It grows with the cluster, because each report goes to every node. */
const PAUSE_MS_MIN = 100
const PAUSE_MS_PER_MEMBER = 20
/**
 * An unchanged report is repeated after this many pauses, because it may have been lost and sizes drift. During
 * balancing it is repeated sooner, because the planner may be waiting for it.
 */
const REPEAT_PAUSES = 50
const REPEAT_PAUSES_BALANCING = 10
/** A change in memory use by this share of the limit triggers a new report. */
const USE_STEP = 0.005
/** The report of a process that is not a member is discarded after this time. */
const STRANGER_MS = 30_000

/** The fields of a report that cost nothing to read. */
export type MemoryHead = Omit<NodeMemory, 'held' | 'refused'>

export interface ReportsContext {
  readonly self: MemberInfo
  map(): ClusterMap
  links(): readonly Link[]
  head(): MemoryHead
  /** The estimated size of this node's complete or stale copy of the bucket, or null if it has none. */
  bytesOf(bucket: number): number | null
  refused(): ReadonlySet<number>
}

export class MemoryReports {
  /** True once this process has had a memory limit, or has received a report with one. */
  isActive = false
  /** Rises with each report, of this node or another. */
  version = 0
  readonly #c: ReportsContext
  /** The latest report of each incarnation, including this node's. `at` is in monotonic ms. */
  readonly #reports = new Map<string, {readonly report: MemoryReport; readonly at: number}>()
  #body: Buffer | null = null
  /** The peers that were sent `#body`. */
  #told = new WeakSet<Link>()

  constructor(context: ReportsContext) {
    this.#c = context
  }

  receive({incarnation}: Link, body: Buffer, now: number): void {
    const report = decodeReport(body)
    if (!report || report.serial <= (this.#reports.get(incarnation)?.report.serial ?? 0)) return
    this.isActive ||= report.limitBytes > 0
    this.#keep(incarnation, report, now)
  }

  /** Sends a report if one is due. With `isUrgent` it ignores the minimum pause. `now` is in monotonic ms. */
  tick(now: number, isUrgent = false): void {
    const head = this.#c.head()
    this.isActive ||= head.limitBytes > 0
    if (!this.isActive) return
    if (isUrgent || this.#isDue(head, now)) this.#renew(head, now)
    for (const link of this.#c.links()) {
      if (!link.isConnected) this.#told.delete(link)
      else if (!this.#told.has(link)) {
        this.#told.add(link)
        link.sendLoose(MESSAGE_MEMORY, this.#body!)
      }
    }
  }

  /** Returns a new budget for this map, which the caller may change, or null if no node has a memory limit. */
  budget(map = this.#c.map()): MemoryBudget | null {
    if (!this.isActive) return null
    const nodes = map.members.map((member) => (member ? this.#reports.get(member.incarnation)?.report : undefined))
    return nodes.some((node) => node !== undefined && node.limitBytes > 0) ? new MemoryBudget(map, nodes) : null
  }

  #isDue(head: MemoryHead, now: number): boolean {
    const last = this.#reports.get(this.#c.self.incarnation)
    if (!last) return true
    const {members, isBalancing} = this.#c.map()
    const pauses = (now - last.at) / Math.max(PAUSE_MS_MIN, PAUSE_MS_PER_MEMBER * members.length)
    if (pauses < 1) return false
    const {usedBytes, ...rest} = head
    const {report} = last
    const hasGrown = Math.abs(usedBytes - report.usedBytes) > USE_STEP * (head.limitBytes || report.usedBytes)
    const hasChanged = (Object.keys(rest) as (keyof typeof rest)[]).some((name) => rest[name] !== report[name])
    return hasGrown || hasChanged || pauses >= (isBalancing ? REPEAT_PAUSES_BALANCING : REPEAT_PAUSES)
  }

  #renew(head: MemoryHead, now: number): void {
    const {incarnation} = this.#c.self
    const held = noneHeld()
    for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) {
      const bytes = this.#c.bytesOf(bucket)
      if (bytes !== null) held[bucket] = bytes
    }
    const serial = (this.#reports.get(incarnation)?.report.serial ?? 0) + 1
    const report = {...head, serial, held, refused: this.#c.refused()}
    this.#body = encodeReport(report)
    this.#told = new WeakSet()
    this.#keep(incarnation, report, now)
    const members = new Set(this.#c.map().members.map((member) => member?.incarnation))
    for (const [its, {at}] of this.#reports) if (!members.has(its) && now - at > STRANGER_MS) this.#reports.delete(its)
  }

  #keep(incarnation: string, report: MemoryReport, at: number): void {
    this.#reports.set(incarnation, {report, at})
    this.version++
  }
}
