/**
 * Asks a peer that has these buckets whether it is where we are (AGREE). Its yes may speak of records that no disk of its has yet: so all that is there counts as
 * changed now, and as acknowledged with the question, which is when the peer's disk has what it must (the simulator's seed 20035).
 */
import {MESSAGE_AGREE, encodePositions} from '../peer/message.ts'
import type {Effects} from '../changes/effects.ts'
import type {Link} from '../peer/link.ts'
import type {Position} from '../peer/message.ts'

export function askIfSame(effects: Effects, link: Link | null, positions: readonly Position[]): void {
  for (const {bucket} of positions) effects.unsettle(bucket)
  if (!link) return
  // The question must not overtake records that still wait in a lane.
  const {sending} = link.lanes
  const direct = positions.filter(({bucket}) => !sending.has(bucket))
  if (direct.length > 0) link.append(MESSAGE_AGREE, encodePositions(direct), effects.ticket)
  for (const position of positions.filter(({bucket}) => sending.has(bucket)))
    link.appendFor(position.bucket, MESSAGE_AGREE, encodePositions([position]), effects.ticket)
}
