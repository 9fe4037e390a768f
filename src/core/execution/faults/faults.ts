/**
 * The boundary around requests, the steps of jobs, and calls between nodes. An exception in one of them is a *fault*: a
 * bug in kv, or a lack of memory or threads. The client gets an error, so no node runs the request again. If the work
 * had begun to change buckets, damaged-buckets.ts deals with them.
 *
 * Raft, the cluster map and replication have no such boundary. An exception there ends the process, and so does one in
 * this file.
 */
import {ReplyTooLargeError, type ReplyWriter} from '../../../resp/reply-writer.ts'
import {NotApplied, isOutOfMemory} from '../../storage/changes/not-applied.ts'
import {DamagedBuckets, type DamagedNode} from './damaged-buckets.ts'
import type {Events} from '../../cluster/events/events.ts'
import type {Host} from '../host.ts'
import type {Boundary, Fault} from '../../cluster/boundary.ts'

const OUTCOMES = {
  unchanged: 'No data was changed',
  'copy-dropped': 'The node gives up its half-changed copy',
  exit: 'The node exits, because it has the only copy of half-changed data',
} as const

interface FaultyNode extends DamagedNode {
  readonly host: Pick<Host, 'exit' | 'fault'>
  readonly events: Pick<Events, 'report'>
  readonly stats: {countError(text: string): void}
  readonly pubsub: {hold(held: null): void}
  readonly tracking: {current: unknown}
}

/** Thrown when the cleanup after a fault itself fails. No boundary catches it, so the process ends. */
class RepairError extends Error {
  override readonly name = 'RepairError'
}

export class Faults implements Boundary {
  /** The number of faults since the node started. */
  count = 0
  readonly damaged: DamagedBuckets
  readonly #node: FaultyNode

  constructor(node: FaultyNode) {
    this.#node = node
    this.damaged = new DamagedBuckets(node)
  }

  guard(place: string, work: () => void): Fault | null {
    const {footprint} = this.#node.effects
    const mark = footprint.open()
    try {
      work()
      return null
    } catch (error) {
      return this.contain(error, place, mark)
    } finally {
      footprint.close(mark)
    }
  }

  /**
   * Handles an exception from the work that began at this mark of the footprint. For `finishEarlier`, see
   * `DamagedBuckets.add`.
   */
  contain(error: unknown, place: string, mark: number, finishEarlier?: () => void): Fault {
    if (error instanceof RepairError) throw error
    const {effects, pubsub, tracking} = this.#node
    const seqs = effects.footprint.since(mark)
    try {
      effects.breakOff()
      pubsub.hold(null)
      tracking.current = null
      if (error instanceof NotApplied && this.damaged.takeBackOnlyRecord(seqs)) seqs.clear()
      this.damaged.add(seqs, finishEarlier)
    } catch (second) {
      throw new RepairError(`after a fault in ${place}: ${String(second)}`, {cause: error})
    }
    const isHalfDone = seqs.size > 0
    const outcome = !isHalfDone ? 'unchanged' : this.damaged.canHandOver ? 'copy-dropped' : 'exit'
    const cause = this.report(error, place, outcome)
    return {isHalfDone, cause, reply: `${cause}. The command has changed no key`}
  }

  /** Writes a deferred reply. If that throws, the client gets an error which states that the request has run. */
  writeReply(out: ReplyWriter, write: (out: ReplyWriter) => void): void {
    const start = out.pos
    try {
      write(out)
    } catch (error) {
      if (error instanceof ReplyTooLargeError) throw error
      out.rewind(start)
      out.error(`${this.report(error, 'a reply', 'unchanged')}. The request has run`)
    }
  }

  /** Counts a fault and reports it as an event. Returns the beginning of the client's error. */
  report(error: unknown, place: string, cause: keyof typeof OUTCOMES): string {
    const {host, events, stats} = this.#node
    const isMemory = isOutOfMemory(error)
    const what = `${isMemory ? 'No memory for a buffer' : 'Internal error'} in ${place}`
    const reply = isMemory ? `OOM the system has no memory for ${place}` : `ERR internal error in ${place}`
    this.count++
    stats.countError(reply)
    host.fault(error, place)
    events.report({kind: 'fault', text: `${what}. ${OUTCOMES[cause]}`, cause})
    return `${reply} (see kv events)`
  }
}
