/**
 * The last two masters of each bucket that failed. A request that has outlived two masters may have killed them
 * (protocol/lost-masters.ts). But it may run once more in two cases:
 *
 *   - One of them has survived. It was not busy, it has not restarted, and it is up again or has never stopped
 *     answering. So it was only cut off, suspended or slow.
 *   - Only one has failed since the request was sent. The sender has counted a lost connection as a lost master.
 *
 * Each node notes these failures itself as it applies the cluster map. If it has missed them, it refuses the request.
 * All times are monotonic ms.
 */
import {BUCKET_COUNT} from '../../../constants.ts'
import {wasTooSlow} from './stamp.ts'
import type {ClusterMap} from './cluster-map.ts'
import type {MemberInfo} from './member.ts'

type Process = Pick<MemberInfo, 'id' | 'incarnation'> | null

export class FailedMasters {
  readonly #current = new Array<Process>(BUCKET_COUNT).fill(null)
  /** A master that was busy when it failed is null here, because its return proves nothing. */
  readonly #last = new Array<Process>(BUCKET_COUNT).fill(null)
  readonly #beforeLast = new Array<Process>(BUCKET_COUNT).fill(null)
  /** When this node noted those failures. If it may have missed one, this is the latest time that it could have had. */
  readonly #lastAt = new Float64Array(BUCKET_COUNT)
  readonly #beforeLastAt = new Float64Array(BUCKET_COUNT)
  readonly #isBusy: (incarnation: string) => boolean

  constructor(isBusy: (incarnation: string) => boolean) {
    this.#isBusy = isBusy
  }

  /** Called after each change of the map. `buckets` is null if this node may have missed changes. */
  follow(map: ClusterMap, buckets: readonly number[] | null, now: number): void {
    if (buckets === null) return this.#forget(map, now)
    for (const bucket of buckets) {
      const former = this.#current[bucket]!
      const master = (this.#current[bucket] = masterOf(map, bucket))
      if (former === null || isSame(former, master) || isUp(map, former)) continue
      this.#beforeLast[bucket] = this.#last[bucket]!
      this.#last[bucket] = this.#isBusy(former.incarnation) ? null : former
      this.#beforeLastAt[bucket] = this.#lastAt[bucket]!
      this.#lastAt[bucket] = now
    }
  }

  #forget(map: ClusterMap, now: number): void {
    for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) this.#current[bucket] = masterOf(map, bucket)
    this.#last.fill(null)
    this.#beforeLast.fill(null)
    this.#lastAt.fill(now)
    this.#beforeLastAt.fill(now)
  }

  /** True if at most one master of the bucket has failed since that time. */
  isAtMostOneSince(bucket: number, since: number): boolean {
    return this.#beforeLastAt[bucket]! < since
  }

  /** True if one of the bucket's last two failed masters is known to have survived its failure. */
  hasOneSurvived(map: ClusterMap, bucket: number): boolean {
    return hasSurvived(map, this.#last[bucket]!) || hasSurvived(map, this.#beforeLast[bucket]!)
  }
}

function masterOf(map: ClusterMap, bucket: number): Process {
  return map.members[map.master[bucket]!] ?? null
}

function isUp(map: ClusterMap, process: Process): boolean {
  return process !== null && map.process(process.id, process.incarnation)?.isDown === false
}

function hasSurvived(map: ClusterMap, process: Process): boolean {
  const member = process && map.process(process.id, process.incarnation)
  if (!member) return false
  if (!member.isDown) return true
  const failure = map.history.findLast(({kind, nodeId}) => kind === 'node-down' && nodeId === member.id)
  return failure !== undefined && wasTooSlow(failure)
}

function isSame(a: Process, b: Process): boolean {
  return a?.id === b?.id && a?.incarnation === b?.incarnation
}
