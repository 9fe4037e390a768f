/** The pushes with which a node tells `kv proxy` or the client library why it closes a connection. */
import {noticeOf} from '../../protocol/proxy-talk.ts'
import {GOODBYE} from '../../resp/goodbye.ts'
import type {PubSub} from '../../core/execution/pubsub/pubsub.ts'
import type {Session} from '../../core/execution/session/session.ts'

/**
 * `owesReply` is true if a request has run, or may have, and its reply will not be sent. A proxy moves its client after
 * a goodbye, so this also hands over that client's subscriptions.
 */
export function lastWords(session: Session, pubsub: PubSub, owesReply: boolean): Buffer[] {
  const {proxyToken, closeReason, closesAfterReply, subscriptions, proto, capabilities} = session
  if (proxyToken !== null && closeReason !== null) return [noticeOf('closed', closeReason)]
  if (owesReply || closesAfterReply) return []
  if (proxyToken === null) return proto === 3 && capabilities.includes(GOODBYE) ? [noticeOf('goodbye')] : []
  pubsub.handOver(session)
  return [...(subscriptions === null ? [] : [pubsub.proxied.cursorNotice]), noticeOf('goodbye')]
}
