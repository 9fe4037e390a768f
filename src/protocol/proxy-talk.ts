/**
 * The subcommands of KVBATCH (kvbatch.ts) that only `kv proxy` uses, and the notices that a node sends to it. Nodes have
 * them since 0.9. None needs a login or a permission.
 *
 *   STATUS                      the reply of HELLO, a space, and a `NodeStatus` in JSON
 *   ATTACH token previous user isMove
 *                               marks the connection as that of one client of a proxy. The reply is an `Entry`
 *   MESSAGE name attempt publisher generation
 *                               no reply. Names the next request, so that its messages arrive once however often it runs
 *   REPLAY cursor ageMs         sends the messages that the subscriber has missed. The reply is a `Replay`
 *
 * `token` is a secret name of the connection, and `previous` that of the client's last connection. `isMove` is 1 if the
 * client has just left a node that still runs, where its messages may be under way.
 *
 * A notice is a RESP3 push, also on a RESP2 connection: `>1 +kv-KIND TEXT`. Only attached connections get notices.
 *
 *   blocked                 the request has found nothing, and waits for a key
 *   closed REASON           the node closes the connection on purpose, so the proxy closes its client too
 *   goodbye                 the node closes the connection because it stops. No request without a reply has run
 *   at CURSOR               the subscriber has been sent all its messages up to this cursor (message-ids.ts)
 *   next ORIGIN NUMBER [ID [PUBLISHER GENERATION]]
 *                           the place, id and publisher of the message that follows
 *   gap                     the node has missed messages of another node
 */
import type {ClientLimits} from './client-limits.ts'

/** A node has refused the request without running it. */
export const ERR_LOADING = 'LOADING Redis is loading the dataset in memory'

export interface NodeStatus {
  /** How long the node's own clients would now wait for a master. */
  readonly patienceMs: number
  /** Every node reports blocked requests, and delivers a repeated message once. */
  readonly hasNotices: boolean
  /** The node cannot reach a master that the leader still hears, so no failover will help its clients. */
  readonly missesMaster: boolean
  readonly limits: ClientLimits
}

/** `resumed`: the connection has the login of the previous one. `open`: it needs no login. `locked`: it needs one. */
export type Entry = 'resumed' | 'open' | 'locked'

/** `gap`: the node lacks messages behind the cursor. `unsure`: older nodes may have sent messages without numbers. */
export type Replay = 'complete' | 'gap' | 'unsure'

export type NoticeKind = 'blocked' | 'closed' | 'goodbye' | 'at' | 'next' | 'gap'

export const NOTICE_START = '>1\r\n+kv-'
export const BLOCKED_NOTICE = noticeOf('blocked')

export function noticeOf(kind: NoticeKind, text?: string): Buffer {
  return Buffer.from(`${NOTICE_START}${text === undefined ? kind : `${kind} ${text}`}\r\n`, 'latin1')
}

/** `text`: the reply to STATUS or HELLO. Null: it has no status. */
export function parseStatus(text: string): NodeStatus | null {
  const start = text.indexOf('{')
  return start < 0 ? null : (JSON.parse(text.slice(start)) as NodeStatus)
}
