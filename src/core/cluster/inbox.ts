/**
 * Dispatches the stream messages of peers (peer/message.ts) to the master or replica side, and sends the answers. A
 * refusal is appended before the refused packet can be acknowledged, and link.ts keeps the two in that order.
 */
import {assert} from '../../base/assert.ts'
import {
  MESSAGE_AGREE,
  MESSAGE_AGREED,
  MESSAGE_SNAPSHOT,
  MESSAGE_LOG_AT,
  MESSAGE_LOG_RENEW,
  MESSAGE_PART,
  MESSAGE_PAST,
  MESSAGE_PLACES,
  MESSAGE_RECORDS,
  MESSAGE_REFUSED,
  MESSAGE_SERVING,
  MESSAGE_SYNC_BEGIN,
  MESSAGE_SYNC_END,
  MESSAGE_SYNC_RESUME,
  MESSAGE_WHERE,
  REFUSED_GAP,
  REFUSED_STALE,
  decodeEpochs,
  decodePart,
  decodePositions,
  decodeResume,
  decodeSyncBegin,
  decodeVerdicts,
  encodePositions,
  encodeVerdicts,
} from './peer/message.ts'
import type {SnapshotGuard} from './memory/snapshot-guard.ts'
import type {Link} from './peer/link.ts'
import type {Position, Verdict} from './peer/message.ts'
import type {Master} from './replication/master.ts'
import type {Replica} from './replication/replica.ts'

export class Inbox {
  readonly #master: Master
  readonly #replica: Replica
  readonly #guard: SnapshotGuard

  constructor(master: Master, replica: Replica, guard: SnapshotGuard) {
    this.#master = master
    this.#replica = replica
    this.#guard = guard
  }

  /** Executes a message of the member at `index`. */
  receive(link: Link, index: number, type: number, body: Buffer): void {
    const replica = this.#replica
    const master = this.#master
    if (type === MESSAGE_RECORDS) refuse(link, replica.records(index, body))
    else if (type === MESSAGE_SNAPSHOT) this.#snapshot(link, index, body)
    else if (type === MESSAGE_PART) this.#part(link, index, body)
    else if (type === MESSAGE_SYNC_BEGIN) this.#syncBegin(link, index, body)
    else if (type === MESSAGE_SYNC_END) for (const line of decodeEpochs(body) ?? []) replica.syncEnd(index, line)
    else if (type === MESSAGE_WHERE) this.#where(link, body)
    else if (type === MESSAGE_PLACES) master.copier.answered(index, decodePositions(body) ?? [])
    else if (type === MESSAGE_SYNC_RESUME) this.#syncResume(link, index, body)
    else if (type === MESSAGE_PAST) replica.past(index, decodePositions(body) ?? [])
    else if (type === MESSAGE_AGREE) this.#agree(link, index, body)
    else if (type === MESSAGE_AGREED) master.agreed(index, decodeVerdicts(body) ?? [])
    else if (type === MESSAGE_SERVING) master.serving(decodeEpochs(body) ?? [])
    else if (type === MESSAGE_LOG_AT) master.logs.resume(index, decodePositions(body) ?? [])
    else if (type === MESSAGE_LOG_RENEW) master.logs.renew(index, decodeEpochs(body) ?? [])
    else if (type === MESSAGE_REFUSED) this.#refused(index, body)
  }

  #snapshot(link: Link, index: number, body: Buffer): void {
    this.#replica.snapshot(index, body)
    this.#refuseCopies(link, this.#guard.check(index, 0))
  }

  #refuseCopies(link: Link, buckets: readonly number[]): void {
    const gap = (bucket: number): Verdict => ({bucket, epoch: this.#replica.fence[bucket]!, code: REFUSED_GAP})
    refuse(link, buckets.map(gap))
  }

  #part(link: Link, index: number, body: Buffer): void {
    const part = decodePart(body)
    assert(part !== null, 'a peer writes no bad parts')
    if (part.type === MESSAGE_SNAPSHOT) this.#refuseCopies(link, this.#guard.check(index, part.totalBytes))
    const code = this.#replica.part(index, part)
    if (code !== 0) refuse(link, [{bucket: part.bucket, epoch: this.#replica.fence[part.bucket]!, code}])
  }

  #syncBegin(link: Link, index: number, body: Buffer): void {
    const line = decodeSyncBegin(body)
    if (line && !this.#guard.mayBegin(line.bucket)) this.#refuseCopies(link, [line.bucket])
    else if (line && !this.#replica.syncBegin(index, line)) refuse(link, [this.#stale(line.bucket)])
  }

  #syncResume(link: Link, index: number, body: Buffer): void {
    const {index: logIndex, places} = decodeResume(body) ?? {index: 0, places: []}
    const verdicts = places.map((place) => {
      const code = this.#replica.resume(index, {...place, index: logIndex})
      return {bucket: place.bucket, epoch: this.#replica.fence[place.bucket]!, code}
    })
    refuse(
      link,
      verdicts.filter(({code}) => code !== 0),
    )
  }

  #where(link: Link, body: Buffer): void {
    const places = (decodeEpochs(body) ?? []).map((line) => this.#replica.placeOf(line))
    if (places.length > 0) link.append(MESSAGE_PLACES, encodePositions(places))
  }

  #agree(link: Link, index: number, body: Buffer): void {
    const verdicts: Verdict[] = []
    const stale: Verdict[] = []
    const elsewhere: Position[] = []
    for (const line of decodePositions(body) ?? []) {
      const isSame = this.#replica.agree(index, line)
      const {bucket, epoch} = line
      if (isSame === null) stale.push(this.#stale(bucket))
      else verdicts.push({bucket, epoch, code: isSame ? 1 : 0})
      const place = isSame === false ? this.#replica.whereabouts(bucket) : null
      if (place) elsewhere.push(place)
    }
    refuse(link, stale)
    // LOG_AT must precede AGREED, so that the master can resume from the backlog instead of starting a snapshot.
    if (elsewhere.length > 0) link.append(MESSAGE_LOG_AT, encodePositions(elsewhere))
    if (verdicts.length > 0) link.append(MESSAGE_AGREED, encodeVerdicts(verdicts))
  }

  #refused(index: number, body: Buffer): void {
    const newer = this.#master.refused(index, decodeVerdicts(body) ?? [])
    for (const {bucket, epoch} of newer) this.#replica.raise(bucket, epoch)
  }

  #stale(bucket: number): Verdict {
    return {bucket, epoch: this.#replica.fence[bucket]!, code: REFUSED_STALE}
  }
}

function refuse(link: Link, verdicts: readonly Verdict[]): void {
  if (verdicts.length > 0) link.refuse(encodeVerdicts(verdicts))
}
