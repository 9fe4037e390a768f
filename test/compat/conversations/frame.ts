/** Turns what a client receives into frames that can be compared and printed. */
import {crc32} from 'node:zlib'
import {EVENT_PREFIX, INVALIDATION_CHANNEL, ownerOf} from './names.ts'
import type {Reply} from '../../support/resp-split.ts'
import type {Request} from './step.ts'

export interface Frame {
  /** An `event` is a keyspace notification. */
  readonly kind: 'reply' | 'message' | 'event' | 'invalidation' | 'close'
  /** The types and values, on one line. */
  readonly text: string
  /** A single server determines the order of two pushes only if they have the same source. */
  readonly source: string
  /** The request that a reply answers. */
  readonly request?: Request
  /** The key of an event or invalidation. An invalidation of all keys has none. */
  readonly key?: string
}

export const CLOSE: Frame = {kind: 'close', text: '(closed by the server)', source: ''}

/** The source of an invalidation is its key, or one of these. */
export const ALL_KEYS = '(all keys)'
export const BROKEN_REDIRECT = 'tracking-redir-broken'

const SHOWN_BYTES_MAX = 60

/** Unequal replies have unequal texts. A long string is represented by its length and checksum. */
export function textOf(reply: Reply, compare?: Request['compare']): string {
  if (reply.type === 'null') return `nil(${reply.wire})`
  if (compare === 'type' && reply.type !== '-') return `${reply.type}(any)`
  if ('text' in reply) return reply.type + reply.text
  if ('items' in reply) {
    const items = reply.items.map((item) => textOf(item))
    return `${reply.type}[${(compare === 'sorted' ? items.sort() : items).join(' ')}]`
  }
  const {type, bytes} = reply
  const isLong = bytes.length > SHOWN_BYTES_MAX
  const shown = JSON.stringify(bytes.toString('latin1', 0, isLong ? 16 : bytes.length))
  return (type === '$' ? '' : type) + shown + (isLong ? `(${bytes.length} bytes, crc ${crc32(bytes)})` : '')
}

/** Null if the reply is no push. No stored value equals the name of a push, so RESP2 needs no further state. */
export function pushFrames(reply: Reply): Frame[] | null {
  if (reply.type !== '>' && reply.type !== '*') return null
  const {items} = reply
  const name = wordOf(items[0])
  if (name === BROKEN_REDIRECT) return [{kind: 'invalidation', text: `>${name}`, source: name, key: name}]
  if (name === 'invalidate') return invalidations(reply.type + name, items[1]!)
  if (!/^[ps]?message$/.test(name)) return null
  const [channel, payload] = [wordOf(items.at(-2)), wordOf(items.at(-1))]
  if (channel === INVALIDATION_CHANNEL) return invalidations(`${reply.type}${name} ${channel}`, items[2]!)
  // A server tries patterns in the order of a hash table. Each payload begins with its publisher.
  const pattern = name === 'pmessage' ? wordOf(items[1]) : ''
  const text = textOf(reply)
  if (!channel.startsWith(EVENT_PREFIX)) return [{kind: 'message', text, source: pattern + payload.split('.')[0]!}]
  const key = channel.startsWith('__keyevent') ? payload : channel.slice(channel.indexOf(':') + 1)
  return [{kind: 'event', text, source: pattern + ownerOf(key), key}]
}

/** One frame for each key: how a server groups keys depends on how it has read the requests. */
function invalidations(head: string, keys: Reply): Frame[] {
  // With REDIRECT, Valkey writes this nil in the protocol of the wrong connection. So its form is not compared.
  if (!('items' in keys)) return [{kind: 'invalidation', text: `${head} all`, source: ALL_KEYS}]
  return keys.items.map(wordOf).map((key) => ({kind: 'invalidation', text: `${head} ${key}`, source: key, key}))
}

function wordOf(reply: Reply | undefined): string {
  return reply !== undefined && 'bytes' in reply ? reply.bytes.toString('latin1', 0, 200) : ''
}
