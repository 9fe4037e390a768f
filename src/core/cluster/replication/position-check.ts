/**
 * Asks a peer whether it is at our position in these buckets (AGREE). A yes may cover records that are not on the
 * peer's disk yet. So the buckets' existing data is marked as changed in this turn, and counts as acknowledged only
 * when the question does. By then the data is as durable on the peer as the fsync mode requires.
 */
import {MESSAGE_AGREE, encodePositions} from '../peer/message.ts'
import type {Effects} from '../../storage/changes/effects.ts'
import type {Link} from '../peer/link.ts'
import type {Position} from '../peer/message.ts'

export function askIfSame(effects: Effects, link: Link | null, positions: readonly Position[]): void {
  for (const {bucket} of positions) effects.unsettle(bucket)
  if (!link) return
  // The question must not overtake records that still wait in a side queue.
  const {sending} = link.sideQueues
  const direct = positions.filter(({bucket}) => !sending.has(bucket))
  if (direct.length > 0) link.append(MESSAGE_AGREE, encodePositions(direct), effects.ticket)
  for (const position of positions.filter(({bucket}) => sending.has(bucket)))
    link.appendFor(position.bucket, MESSAGE_AGREE, encodePositions([position]), effects.ticket)
}
