/**
 * A client that waits for a key goes on waiting when its database's master dies. But that master may have popped an element for it, and died before the reply left:
 * to repeat the request would lose the element. So what a tunnelled blocking request takes is written down with its reply, in the same group of records, and
 * a master that finds this *receipt* answers from it.
 *
 * A receipt is a string in the database's bucket but not in the database, one for each connection: `kv:receipt:{0}<client>` = `<request> <reply>`.
 */
import {tagOf, tagPrefix} from '../../base/database-tag.ts'
import {RECEIPT_MS, VALUE_BYTES_MAX} from '../../constants.ts'
import {OP_SET} from '../../record/op.ts'
import {stringBytes, isString} from '../types/string/string-access.ts'
import {ERR_OUTCOME_UNKNOWN} from './forwarding.ts'
import type {CommandSpec} from '../command/command.ts'
import type {Context} from '../command/context.ts'
import type {Handler} from '../command/handlers.ts'
import type {Keyspace} from '../keyspace/keyspace.ts'
import type {CommandPort} from '../ports.ts'
import type {Attempt} from '../session.ts'

const TOO_LARGE = Buffer.from(`-${ERR_OUTCOME_UNKNOWN}\r\n`)

export function withReceipt(spec: CommandSpec): CommandSpec {
  if (!spec.flags.includes('blocking') || !spec.flags.includes('write')) return spec
  const run = spec.run as Handler
  return {...spec, run: (c: Context) => (c.session.attempt === null ? run(c) : runOnce(c, run, c.session.attempt))}
}

function runOnce(c: Context, run: Handler, {client, request}: Attempt): void {
  const {out, effects, engine, bucket} = c
  const {buf, off, len} = c.request
  const first = c.command.firstKeyOf(c.request)
  // It names no key, and is refused.
  if (first === 0 || c.command.lastKeyOf(c.request) < first) return run(c)
  const key = keyOf(tagOf(buf, off[first]!, len[first]!), client)
  const head = Buffer.from(`${request} `)
  const node = find(c.keyspace, bucket, key)
  if (node !== 0 && isString(c, node) && head.equals(stringBytes(c.keyspace.memory, node).subarray(0, head.length))) {
    engine.gate?.touch(bucket, true)
    return out.raw(stringBytes(c.keyspace.memory, node).subarray(head.length))
  }
  const start = out.pos
  const seq = effects.seq[bucket]
  effects.beginGroup()
  // A job runs to its end, so that there is a reply to write down.
  c.spend = () => undefined
  try {
    run(c)
    if (effects.seq[bucket] === seq || out.pos === start) return
    const reply = out.buf.subarray(start, out.pos)
    write(c, key, Buffer.concat([head, head.length + reply.length > VALUE_BYTES_MAX ? TOO_LARGE : reply]))
  } finally {
    c.spend = null
    effects.endGroup()
  }
}

function write({effects, keyspace, bucket, now}: Context, key: Buffer, value: Buffer): void {
  const {change} = effects
  change.op = OP_SET
  change.bucket = bucket
  change.hash = keyspace.hash(key, 0, key.length)
  change.node = find(keyspace, bucket, key)
  change.at = now + RECEIPT_MS
  change.setKey(key, 0, key.length)
  change.setValue(value, 0, value.length)
  effects.apply(change)
}

/** Nobody will ask for it any more. One that cannot go now expires. */
export function dropReceipt(
  {databases, keyspace, roles, effects}: CommandPort,
  database: number,
  client: string,
): void {
  const {tag, bucket} = databases.of(database)
  const node = find(keyspace, bucket, keyOf(tag, client))
  if (node !== 0 && roles.mayChange(bucket, node) && effects.mayExpire(bucket)) effects.deleteOfNode(bucket, node)
}

function keyOf(tag: number, client: string): Buffer {
  return Buffer.from(`kv:receipt:${tagPrefix(tag)}${client}`)
}

function find(keyspace: Keyspace, bucket: number, key: Buffer): number {
  return keyspace.find(bucket, keyspace.hash(key, 0, key.length), key, 0, key.length)
}
