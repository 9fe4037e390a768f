/**
 * The subcommands of KVBATCH (kvbatch.ts) that only `kv proxy` uses, and the notices that a node sends to it. Nodes
 * have them since 0.9. Only TUNNEL needs a login and a permission.
 *
 *   STATUS                      the reply of HELLO, a space, and a `NodeStatus` in JSON
 *   ATTACH token previous user move
 *                               marks the connection as that of one client of a proxy. The reply is an `Entry`
 *   MESSAGE name attempt publisher generation
 *                               no reply. Names the next request, so that its messages arrive once however often it
 *                               runs
 *   REPLAY cursor ageMs [proof] sends the messages that the subscriber has missed. The reply is a `Replay`
 *   PUTBACK token checksum      pushes back what was last popped for that connection, if the reply had this CRC-32.
 *                               From feature level 10 on
 *   PIPELINE requests           the only request of a batch for the spread database. Runs these as one transaction, and
 *                               replies with an array. After any error but `outcome unknown`, none has run. From
 *                               feature level 10 on
 *   TUNNEL                      after its reply the connection is a tunnel (tunnel/). Each stream begins with an
 *                               `Opening`
 *   ACTIVE command              no reply. The client has run this command on a lane
 *
 * `token` is a secret name of the connection, and `previous` that of the client's last connection. `move` is a value of
 * `MOVE`.
 *
 * A notice is a RESP3 push, also on a RESP2 connection: `>1 +kv-KIND TEXT`. Only attached connections get notices.
 *
 *   blocked                 the request has found nothing, and waits for a key
 *   paused                  CLIENT PAUSE holds a request. Sent from feature level 10 on
 *   closed REASON           the node closes the connection on purpose, so the proxy closes its client too
 *   goodbye                 the node closes the connection because it stops. No request without a reply has run
 *   at CURSOR               the subscriber has been sent all its messages up to this cursor (message-ids.ts)
 *   proof PROOF             the `proof` for REPLAY, from level 10 on (core/execution/pubsub/proxied-subscribers.ts)
 *   next ORIGIN NUMBER [ID [PUBLISHER GENERATION]]
 *                           the place, id and publisher of the message that follows
 *   gap                     the node may have missed messages of another node
 */
import {DATABASES_MAX} from '../constants.ts'
import type {ClientLimits} from './client-limits.ts'

export const BUNDLE_BYTES_MAX = 256 * 1024
/** The replies of so many requests fit into a receipt. */
export const BUNDLE_REQUESTS_MAX = 1000

/** A node has refused the request without running it. */
export const ERR_LOADING = 'LOADING Redis is loading the dataset in memory'

/** The `move` argument of ATTACH: whether the client comes from another node. */
export const MOVE = {
  none: '0',
  /** The client has just left a node that still runs, where its messages may still be in flight. */
  plain: '1',
  /**
   * That node has also sent `goodbye` to a subscriber. The subscriptions sent before REPLAY are those that the client
   * had there.
   */
  withSubscriptions: '2',
} as const

export interface NodeStatus {
  /** How long the node's own clients would now wait for a master. */
  readonly patienceMs: number
  /** Every node reports blocked requests, and delivers a repeated message once. */
  readonly hasNotices: boolean
  /** The node cannot reach a master that the leader still hears, so no failover will help its clients. */
  readonly missesMaster: boolean
  /** The node has lost contact with the majority, so its subscribers get no messages. Nodes of 0.9 do not send it. */
  readonly isCutOff?: boolean
  readonly limits: ClientLimits
  /** The index of the spread database, if its requests may take lanes now. */
  readonly laneDatabase?: number | null
  /** From feature level 10 on, lanes also take scripts, WATCH, transactions and keys at any position. */
  readonly hasWideLanes?: boolean
  /** Lanes also take requests over several buckets, because each of them runs as a transaction. */
  readonly hasCrossingLanes?: boolean
}

/** The client's login and settings, which the proxy sends when it opens a lane. Texts are in Latin-1. */
export interface LaneState {
  /** The id of the client's own node; empty if the proxy does not know it. */
  readonly node: string
  readonly database: number
  readonly protocol: 2 | 3
  readonly name: string
  readonly isNoTouch: boolean
  readonly user: string
  /** Null: the client has not logged in. */
  readonly password: string | null
}

/** Opens a stream, in JSON. Without `lane`, the stream is a new client connection. */
export interface Opening {
  /** The client's `host:port`. An empty host stands for the proxy's own machine. */
  readonly address: string
  readonly lane?: LaneState
}

/** Null: the text is no valid opening. */
export function parseOpening(text: string): Opening | null {
  try {
    const opening = JSON.parse(text) as Opening
    const {address, lane} = opening
    const isAddress = typeof address === 'string' && /^[\w.:%-]{0,64}:\d{1,5}$/.test(address)
    return isAddress && (lane === undefined || isLaneState(lane)) ? opening : null
  } catch {
    return null
  }
}

function isLaneState({node, database, protocol, name, isNoTouch, user, password}: LaneState): boolean {
  const isDatabase = Number.isInteger(database) && database >= 0 && database < DATABASES_MAX
  const hasTexts = [node, name, user, password === null ? '' : password].every((one) => typeof one === 'string')
  return isDatabase && hasTexts && [2, 3].includes(protocol) && typeof isNoTouch === 'boolean'
}

/** `resumed`: the connection has the login of the previous one. `open`: it needs no login. `locked`: it needs one. */
export type Entry = 'resumed' | 'open' | 'locked'

/** `gap`: the node lacks messages after the cursor. */
export type Replay = 'complete' | 'gap'

export type NoticeKind = 'blocked' | 'paused' | 'closed' | 'goodbye' | 'at' | 'proof' | 'next' | 'gap'

/** The channel on which RESP2 clients get invalidations, because RESP2 has no pushes. A replay has none of them. */
export const INVALIDATIONS_CHANNEL = '__redis__:invalidate'

export const NOTICE_START = '>1\r\n+kv-'
export const BLOCKED_NOTICE = noticeOf('blocked')
export const PAUSED_NOTICE = noticeOf('paused')

export function noticeOf(kind: NoticeKind, text?: string): Buffer {
  return Buffer.from(`${NOTICE_START}${text === undefined ? kind : `${kind} ${text}`}\r\n`, 'latin1')
}

/** `text`: the reply to STATUS or HELLO. Null: it has no status. */
export function parseStatus(text: string): NodeStatus | null {
  const start = text.indexOf('{')
  return start < 0 ? null : (JSON.parse(text.slice(start)) as NodeStatus)
}
