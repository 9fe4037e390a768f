/**
 * Decides when a session leaves a node that still works. A move costs a connection and a handshake, so a session moves
 * only if it is likely to stay, and only if it loses no state.
 */
import type {SessionHost} from '../host.ts'
import type {Endpoint} from '../nodes/node-list.ts'
import type {Conversation} from './conversation.ts'

/** A session moves to its database's master only after its node and database have been unchanged for this long. */
const SETTLED_MS = 1_000

/**
 * Returns the node to move to, or null if the session stays. Nothing may be in flight. `sinceMs` is when the session
 * last connected or tried to move.
 */
export function betterNode(host: SessionHost, talk: Conversation, current: Endpoint, sinceMs: number): Endpoint | null {
  const {nodes, clock} = host
  const {settings} = talk
  const master = nodes.masterOf(settings.database)
  const isLeaving = current.state !== 'up'
  if (!isLeaving && (master === null || master === current || talk.knowsId)) return null
  if (clock.nowMs - (isLeaving ? sinceMs : Math.max(sinceMs, talk.unsettledAtMs)) < SETTLED_MS) return null
  if (talk.transaction.isUnderWay || talk.subscriptions.isActive) return null
  if (settings.tracking !== 'off' || settings.isIncomplete) return null
  const next = master ?? nodes.choose(settings.database, current)
  return next?.isGood ? next : null
}
