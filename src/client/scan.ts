/**
 * Lists every key of the cluster exactly once, despite moves and failures.
 *
 * It goes bucket by bucket, not node by node. A node's own cursor skips the buckets that it does not serve at that
 * moment, so it would silently miss a bucket that moves to an already scanned node or is in a handoff. Also, removing
 * duplicates then needs only one bucket's keys in memory, not the whole cluster's.
 *
 * A kv node's cursor is `cursor in the bucket's table * 16,384 + bucket`, so a scan can begin at any bucket, and ends
 * when the cursor names another. A key of that bucket (a probe, which need not exist) in the same transaction proves
 * that the node served the bucket: EXEC waits for a handoff and then replies MOVED. If a different connection answers
 * than last time, the bucket starts over, and keys that were already returned are skipped.
 *
 *   MULTI, EXISTS probe, CLUSTER COUNTKEYSINSLOT b, EXEC     256 buckets at a time: which have keys?
 *   MULTI, EXISTS probe, SCAN cursor COUNT n, EXEC           those that do, many at a time
 *
 * Scanning an empty cluster still costs 65,536 small commands.
 */
import {BUCKET_COUNT} from '../constants.ts'
import {keyBucket} from '../base/crc16.ts'
import {ANY_BUCKET, typedCommand, usage, type Command} from './commands/command.ts'
import {toInteger, toList, unexpected} from './protocol/plain-reply.ts'
import {replyText, type Reply} from './protocol/reply.ts'
import {followCursor} from './types/value-scan.ts'
import {CLIENT_SCAN_COUNT} from './limits.ts'
import {BLOOM_TYPE_NAME, JSON_TYPE_NAME} from '../base/modules.ts'
import type {Connection} from './connection/connection.ts'
import type {CallOptions} from './options.ts'
import type {Router} from './routing/router.ts'
import type {Argument} from '../resp/request-encoder.ts'

/** Buckets that a scan looks at together. */
const CLIENT_SCAN_WINDOW_BUCKETS = 256

export interface ScanOptions extends CallOptions {
  /** Only keys that match: `*`, `?`, `[a-z]`, as in Redis. */
  readonly match?: string
  /** About how many keys of one bucket come at a time. Default 500. */
  readonly count?: number
  /** Only keys of this type. */
  readonly type?: keyof typeof TYPES
}

/** The library's type names, and their names in SCAN's TYPE option. */
const TYPES = {
  string: 'string',
  map: 'hash',
  list: 'list',
  set: 'set',
  sortedSet: 'zset',
  stream: 'stream',
  json: JSON_TYPE_NAME,
  bloom: BLOOM_TYPE_NAME,
} as const

interface Page {
  readonly cursor: bigint
  readonly keys: readonly Buffer[]
  readonly from: Connection
}

interface Bucket {
  readonly bucket: number
  readonly size: number
}

/** As `scanKeyBuffers`, as text. */
export async function* scanKeys(router: Router, options: ScanOptions): AsyncGenerator<string, void, void> {
  for await (const key of scanKeyBuffers(router, options)) yield key.toString()
}

/** Errors: those of any read; E_USAGE if the nodes are not kv's. */
export async function* scanKeyBuffers(router: Router, options: ScanOptions): AsyncGenerator<Buffer, void, void> {
  if (router.topology.isStandalone) {
    const tail = options.type === undefined ? [] : ['TYPE', TYPES[options.type]]
    for await (const [key] of followCursor(router, {head: ['SCAN'], tail, bucket: ANY_BUCKET, size: 1}, options))
      yield key!
    return
  }
  await refuseOthers(router, options)
  const count = options.count ?? CLIENT_SCAN_COUNT
  for (let first = 0; first < BUCKET_COUNT; first += CLIENT_SCAN_WINDOW_BUCKETS) {
    const window = Array.from({length: CLIENT_SCAN_WINDOW_BUCKETS}, (_, i) => first + i)
    const sizes = await Promise.all(window.map((bucket) => router.run(() => sizeCommand(bucket), options)))
    const full = window.map((bucket, i) => ({bucket, size: sizes[i]!})).filter(({size}) => size > 0)
    for (const group of groupsOf(full, count)) {
      const walks = group.map(({bucket, size}) => new BucketWalk(router, bucket, Math.min(size, count), options))
      const pages = await Promise.all(walks.map((walk) => walk.next()))
      for (let i = 0; i < walks.length; i++) {
        yield* pages[i]!
        for (let keys = await walks[i]!.next(); keys.length > 0 || !walks[i]!.isOver; keys = await walks[i]!.next())
          yield* keys
      }
    }
  }
}

/** The walk through one bucket. */
class BucketWalk {
  isOver = false
  readonly #router: Router
  readonly #bucket: number
  readonly #count: number
  readonly #options: ScanOptions
  #cursor: bigint
  #from: Connection | undefined
  /** The keys returned so far, as latin1. Not needed if the bucket fits in one page. */
  #seen: Set<string> | undefined

  constructor(router: Router, bucket: number, count: number, options: ScanOptions) {
    this.#router = router
    this.#bucket = bucket
    this.#count = count
    this.#options = options
    this.#cursor = BigInt(bucket)
  }

  /** Returns the next keys. The list may be empty even before `isOver`, and is always empty afterwards. */
  async next(): Promise<readonly Buffer[]> {
    if (this.isOver) return []
    const page = await this.#router.run(() => this.#command(), this.#options)
    const isBegun = this.#from !== undefined && this.#cursor !== BigInt(this.#bucket)
    const isElsewhere = isBegun && page.from !== this.#from
    this.#from = page.from
    if (isElsewhere) {
      this.#cursor = BigInt(this.#bucket)
      return []
    }
    this.#cursor = page.cursor
    this.isOver = page.cursor === 0n || Number(page.cursor % BigInt(BUCKET_COUNT)) !== this.#bucket
    if (!this.isOver) this.#seen ??= new Set()
    return page.keys.filter((key) => keyBucket(key, 0, key.length) === this.#bucket && this.#isNew(key))
  }

  #isNew(key: Buffer): boolean {
    if (!this.#seen) return true
    const name = key.toString('latin1')
    if (this.#seen.has(name)) return false
    this.#seen.add(name)
    return true
  }

  #command(): Command<Page> {
    const {match, type} = this.#options
    const args: Argument[] = ['SCAN', this.#cursor, 'COUNT', this.#count]
    if (match !== undefined) args.push('MATCH', match)
    if (type !== undefined) args.push('TYPE', TYPES[type])
    return guarded(this.#bucket, args, (reply, from) => {
      const [cursor, keys] = toList(reply)
      const text = replyText(cursor) ?? unexpected(reply, 'a cursor')
      const buffers = toList(keys ?? null).map((key) => (Buffer.isBuffer(key) ? key : unexpected(key, 'a key')))
      return {cursor: BigInt(text), keys: buffers, from}
    })
  }
}

function sizeCommand(bucket: number): Command<number> {
  return guarded(bucket, ['CLUSTER', 'COUNTKEYSINSLOT', bucket], toInteger)
}

/**
 * Wraps a request in MULTI with a probe, so that it succeeds only on the node that serves the bucket at that moment.
 */
function guarded<T>(
  bucket: number,
  args: readonly Argument[],
  convert: (reply: Reply, from: Connection) => T,
): Command<T> {
  return {
    ahead: [['MULTI'], ['EXISTS', probeOf(bucket)], args],
    args: ['EXEC'],
    bucket,
    isRead: true,
    isText: false,
    convert: (reply, from) => convert(toList(reply)[1] ?? null, from),
  }
}

/** Splits the buckets into groups whose first pages have about `keys * 10` keys in total. */
function groupsOf(buckets: readonly Bucket[], keys: number): Bucket[][] {
  const groups: Bucket[][] = []
  let room = 0
  for (const bucket of buckets) {
    if (room <= 0) {
      groups.push([])
      room = keys * 10
    }
    groups.at(-1)!.push(bucket)
    room -= Math.min(bucket.size, keys)
  }
  return groups
}

async function refuseOthers(router: Router, options: CallOptions): Promise<void> {
  const info = await router.run(() => typedCommand(['INFO', 'server'], true), options)
  if (typeof info === 'string' && info.includes('kv_version:')) return
  throw usage(
    'The nodes are not kv nodes, whose cursors scan() needs to know.',
    'Use send(["SCAN", ...]) if it is one node, and another client for a cluster.',
  )
}

let probes: Buffer[] | undefined

/**
 * A key of the bucket. CRC16 maps the 65,536 keys of two bytes onto all its values, so each bucket has four of them.
 */
function probeOf(bucket: number): Buffer {
  if (!probes) {
    probes = new Array<Buffer>(BUCKET_COUNT)
    for (let number = 0; number < 65_536; number++) {
      const key = Buffer.from([number >>> 8, number & 0xff])
      probes[keyBucket(key, 0, 2)] ??= key
    }
  }
  return probes[bucket]!
}
