/**
 * The reports of this process that the history does not have yet. A proposal may be lost, so each one carries all of
 * them, and is repeated with growing pauses. The queue and the pace of proposals are limited, so that a flood of events
 * cannot flood the Raft log.
 */
import {PROPOSAL_RETRY_MS} from '../../../constants.ts'
import type {TimedEvent} from '../../../base/monitoring/cluster-event.ts'
import type {ReportsEntry} from '../map/history.ts'

export const WAITING_PER_KIND_MAX = 32
const RETRY_MS_MAX = 10_000

export class ReportQueue {
  #reports: TimedEvent[] = []
  /** The serial number of the first report in `#reports`. */
  #first = 1
  #proposedAt = Number.NEGATIVE_INFINITY
  #pauseMs = PROPOSAL_RETRY_MS

  /** Queues a report. Returns false if too many reports of its kind are already queued. */
  add(report: TimedEvent): boolean {
    if (this.#reports.filter(({kind}) => kind === report.kind).length >= WAITING_PER_KIND_MAX) return false
    this.#reports.push(report)
    this.#pauseMs = PROPOSAL_RETRY_MS
    return true
  }

  /**
   * Returns the reports to propose now, or null. `agreed` is the number of this process's reports that the history has,
   * and `now` is in monotonic ms.
   */
  due(agreed: number, now: number): Pick<ReportsEntry, 'first' | 'reports'> | null {
    if (agreed >= this.#first) {
      this.#reports = this.#reports.slice(agreed - this.#first + 1)
      this.#first = agreed + 1
    }
    if (this.#reports.length === 0 || now - this.#proposedAt < this.#pauseMs) return null
    this.#proposedAt = now
    this.#pauseMs = Math.min(this.#pauseMs * 2, RETRY_MS_MAX)
    return {first: this.#first, reports: this.#reports}
  }
}
