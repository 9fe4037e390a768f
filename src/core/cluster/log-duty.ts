/**
 * The duties of a data-log node. A synchronous one proposes that masters wait for it, once it has been in sync with
 * every bucket for a while. Masters stop waiting when it is down, or after another entry of that kind. A master
 * proposes that entry when the log node lags, and the log node does before it stops.
 *
 * Every data-log node asks the masters for new snapshots when it needs to remove old segments.
 * datalog/writer/log-upkeep.ts decides when.
 */
import {BUCKET_COUNT, PROPOSAL_RETRY_MS} from '../../constants.ts'
import {MESSAGE_LOG_RENEW, encodeEpochs} from './peer/message.ts'
import {NO_NODE} from './map/layout.ts'
import type {ClusterMap} from './map/cluster-map.ts'
import type {MapEntry} from './map/entry.ts'
import type {Link} from './peer/link.ts'
import type {BucketEpoch} from './peer/message.ts'
import type {LogLag} from './replication/log-feeds.ts'
import type {Recorder} from './replication/recorder.ts'
import type {LogMode, MemberInfo} from './map/member.ts'

/** Masters wait for a synchronous data-log node again once it has been in sync for this long. */
const LOG_STEADY_MS = 2_000

export interface LogDutyContext {
  readonly self: MemberInfo
  readonly recorder: Recorder
  map(): ClusterMap
  propose(entry: MapEntry): void
  linkOf(index: number): Link | null
}

export class LogDuty {
  readonly #c: LogDutyContext
  /** Since when this log has been in sync, in monotonic ms. Infinity while it is not. */
  #steadyAt = Number.POSITIVE_INFINITY
  #proposedAt = Number.NEGATIVE_INFINITY
  #isEnding = false

  constructor(context: LogDutyContext) {
    this.#c = context
  }

  /**
   * Called before the process stops, to make masters stop waiting for this log. Returns true once they have stopped.
   */
  end(): boolean {
    this.#isEnding = true
    return !this.#c.map().member(this.#c.self.id)?.isLogOn
  }

  /**
   * Asks the masters of these buckets for new snapshots. A lost request is repeated when the next segment is sealed.
   */
  renew(buckets: Iterable<number>): void {
    const {master, epoch} = this.#c.map()
    const lines = new Map<number, BucketEpoch[]>()
    for (const bucket of buckets) {
      const index = master[bucket]!
      if (index === NO_NODE || !this.#c.recorder.isRenewable(bucket)) continue
      const line = {bucket, epoch: epoch[bucket]!}
      const others = lines.get(index)
      if (others) others.push(line)
      else lines.set(index, [line])
    }
    for (const [index, own] of lines) this.#c.linkOf(index)?.append(MESSAGE_LOG_RENEW, encodeEpochs(own))
  }

  tick(now: number): void {
    const {id: node, incarnation} = this.#c.self
    const member = this.#c.map().member(node)
    const isIdle = member?.incarnation !== incarnation || member.log !== 'sync' || member.isDown || member.isLeaving
    if (this.#isEnding && member?.isLogOn) return this.#propose({type: 'log-sync', node, incarnation, isOn: false}, now)
    if (isIdle || this.#isEnding || member.isLogOn || !this.#isInStep()) {
      this.#steadyAt = Number.POSITIVE_INFINITY
      return
    }
    if (this.#steadyAt === Number.POSITIVE_INFINITY) this.#steadyAt = now
    if (now - this.#steadyAt >= LOG_STEADY_MS) this.#propose({type: 'log-sync', node, incarnation, isOn: true}, now)
  }

  #propose(entry: MapEntry, now: number): void {
    if (now - this.#proposedAt < PROPOSAL_RETRY_MS) return
    this.#proposedAt = now
    this.#c.propose(entry)
  }

  /** True if the log is complete for every bucket that has a master. */
  #isInStep(): boolean {
    const {master} = this.#c.map()
    for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) {
      if (master[bucket] !== NO_NODE && !this.#c.recorder.isWhole(bucket)) return false
    }
    return true
  }
}

/** How far a data-log node is behind a master, for display. */
export interface MemberLag {
  readonly id: string
  readonly mode: LogMode
  readonly isOn: boolean
  /** The number of records that were sent but are not known to be on the log node's disk. */
  readonly records: number
  readonly bytes: number
  readonly seconds: number
  /** The number of the master's buckets that the log node does not follow yet. */
  readonly buckets: number
}

interface LaggedCluster {
  readonly map: ClusterMap
  readonly now: number
  readonly master: {readonly logs: {lags(now: number): readonly LogLag[]}}
}

/** How far each data-log node is behind this node. */
export function memberLags({map, master, now}: LaggedCluster): MemberLag[] {
  return master.logs.lags(now).flatMap(({index, records, bytes, ms, buckets}) => {
    const member = map.members[index]
    if (!member?.log) return []
    const {id, log: mode, isLogOn: isOn} = member
    return [{id, mode, isOn, records, bytes, seconds: ms / 1000, buckets}]
  })
}
