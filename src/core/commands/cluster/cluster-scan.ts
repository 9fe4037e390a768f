/**
 * CLUSTERSCAN: one scan over the keys of the whole cluster, bucket by bucket. Its cursor is `table-{tag}-position`, as
 * in Valkey. The tag hashes to the bucket where the scan goes on, so a client routes the cursor as it would a key. A
 * position means something only in the hash tables of one process, which `table` names: after a move or a failover the
 * bucket is scanned again from its start.
 */
import {keyBucket} from '../../../base/crc16.ts'
import {BUCKET_COUNT} from '../../../constants.ts'
import {parkOrRefuse} from '../../execution/admission/admission.ts'
import {movedError} from '../../execution/admission/redirects.ts'
import {selfOf} from '../../execution/topology/view.ts'
import {ERR_SYNTAX} from '../../execution/context.ts'
import {scanBuckets} from '../generic/scan.ts'
import {scanOptions} from '../generic/scan-options.ts'
import {MODULE_TYPES} from '../../../base/modules.ts'
import type {CommandSpec} from '../../execution/command/command.ts'
import type {Context} from '../../execution/context.ts'
import type {ScanOptions} from '../generic/scan-options.ts'

const START_AND_END = '0'
const CURSOR = /^(\w+)-(\{[^}]+\})-(\d{1,11})$/
const TAG_CHARS = Buffer.from('0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz')
/** A pattern whose hash tag comes before any wildcard matches keys of one bucket only. */
const TAGGED_PATTERN = /^[^*?[\\{]*(\{[^*?[\\}]+\})/
const TYPE_NAMES = ['string', 'list', 'set', 'zset', 'hash', 'stream', ...MODULE_TYPES.keys()]

/**
 * By bucket, the first text of letters and digits that hashes to it. It is filled as far as needed; no tag has more
 * than three characters.
 */
const tags = new Map<number, string>()
let triedCount = 0

function tagFor(bucket: number): string {
  const base = TAG_CHARS.length
  const text = Buffer.alloc(4)
  while (!tags.has(bucket)) {
    let from = text.length
    for (let rest = ++triedCount; rest > 0; rest = Math.floor((rest - 1) / base))
      text[--from] = TAG_CHARS[(rest - 1) % base]!
    const found = keyBucket(text, from, text.length - from)
    if (!tags.has(found)) tags.set(found, text.toString('latin1', from))
  }
  return tags.get(bucket)!
}

function bucketOf(text: string): number {
  return keyBucket(Buffer.from(text, 'latin1'), 0, text.length)
}

function tableName({engine}: Context): string {
  return selfOf(engine).incarnation.slice(0, 8)
}

function cursorAt(c: Context, bucket: number, position: number): string {
  return `${position === 0 ? 0 : tableName(c)}-{${tagFor(bucket)}}-${position}`
}

function replyEmpty({out}: Context, cursor: string): void {
  out.array(2)
  out.bulkString(cursor)
  out.array(0)
}

/** The bucket that SLOT names; null without that option; undefined if the error is written. */
function slotOption(c: Context): number | null | undefined {
  let slot: number | null = null
  for (let i = 2; i < c.argc; i += 2) {
    if (i + 1 === c.argc) return void c.fail(ERR_SYNTAX)
    if (!c.is(i, 'SLOT')) continue
    if (slot !== null) return void c.fail('ERR SLOT option can only be specified once')
    slot = c.integer(i + 1)
    if (!(slot >= 0 && slot < BUCKET_COUNT)) return void c.fail('ERR Invalid or out of range slot')
  }
  return slot
}

function clusterscan(c: Context): void {
  const slot = slotOption(c)
  const options = slot === undefined ? null : scanOptions(c, 2)
  if (slot === undefined || options === null) return
  if (options.type !== null && !TYPE_NAMES.includes(options.type))
    return c.fail(`ERR unknown type name '${options.type}'`)
  const patternTag = TAGGED_PATTERN.exec(options.pattern?.toString('latin1') ?? '')?.[1]
  const matched = patternTag === undefined ? null : bucketOf(patternTag)
  const only = slot ?? matched
  const cursor = c.latin1(1)
  if (cursor === START_AND_END)
    return replyEmpty(c, matched !== null && matched !== only ? START_AND_END : cursorAt(c, only ?? 0, 0))
  const [, table, tag, position] = CURSOR.exec(cursor) ?? []
  if (tag === undefined) return c.fail('ERR Invalid cursor')
  const bucket = bucketOf(tag)
  if (slot !== null && slot !== bucket) return c.fail('ERR Cursor slot mismatch with SLOT argument')
  if (only !== null && only !== bucket) return replyEmpty(c, only > bucket ? cursorAt(c, only, 0) : START_AND_END)
  scanFrom(c, bucket, table === tableName(c) ? Number(position) : 0, only === null ? BUCKET_COUNT : bucket + 1, options)
}

/**
 * Scans from `bucket`, and stops at the first bucket that this node does not serve. The whole scan ends before bucket
 * `last`.
 */
function scanFrom(c: Context, bucket: number, position: number, last: number, options: ScanOptions): void {
  const {engine, session} = c
  if (engine.parking.isParked(bucket) && !session.inTransaction) return void parkOrRefuse(c, bucket)
  if (!engine.roles.isServing(bucket)) return c.fail(movedError(engine, bucket, session))
  let end = bucket + 1
  while (end < last && engine.roles.isServing(end)) end++
  scanBuckets(c, position * BUCKET_COUNT + bucket, end, options, (next) => {
    if (next !== 0) return cursorAt(c, next % BUCKET_COUNT, Math.floor(next / BUCKET_COUNT))
    return end === last ? START_AND_END : cursorAt(c, end, 0)
  })
}

export const CLUSTERSCAN: CommandSpec = {
  name: 'clusterscan',
  arity: -2,
  flags: ['readonly'],
  routedBy: {first: 1, last: 1, step: 1, flags: ['not_key']},
  group: 'cluster',
  since: '9.1.0',
  complexity: 'O(N) where N is the number of keys returned',
  summary: 'Iterates over the keys of the whole cluster, some with each call.',
  tips: ['nondeterministic_output', 'request_policy:special', 'response_policy:special'],
  args: [
    {name: 'cursor', type: 'string'},
    {name: 'pattern', type: 'pattern', token: 'MATCH', optional: true},
    {name: 'count', type: 'integer', token: 'COUNT', optional: true},
    {name: 'type', type: 'string', token: 'TYPE', optional: true},
    {name: 'slot', type: 'integer', token: 'SLOT', optional: true},
  ],
  run: clusterscan,
}
