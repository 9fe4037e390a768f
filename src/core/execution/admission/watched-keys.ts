/** The expiry of watched keys, which counts as a change. */
import {keyBucket} from '../../../base/crc16.ts'
import {Change} from '../../../record/change.ts'
import type {Context} from '../context.ts'

/** WATCH and EXEC do not scan a value with more parts than this for expired ones. */
const WATCHED_PARTS_MAX = 1000

/**
 * Treats a watched key that has expired as changed, even if no command has accessed it since. The same goes for a hash
 * with an expired field.
 */
export function expireWatched(c: Context): void {
  const {keyspace, engine} = c
  for (const key of c.session.watched) {
    const bytes = Buffer.from(key, 'latin1')
    const bucket = keyBucket(bytes, 0, bytes.length)
    const node = keyspace.locate(bucket, keyspace.hash(bytes, 0, bytes.length), bytes, 0, bytes.length)
    if (node === 0) continue
    // Leave the key in place if a job has locked it, if it is fenced, or if this node does not serve its bucket.
    const isOurs = engine.roles.mayChange(bucket, node)
    const isExpired = keyspace.isExpired(node, c.now)
    if (isExpired || expireParts(c, bucket, node, isOurs)) c.session.isDirty = true
    if (isExpired && isOurs) c.effects.expire(bucket, node)
  }
}

/** Deletes the expired parts of a watched key, if `mayDelete` allows it. Returns true if there were any. */
export function expireParts(c: Context, bucket: number, node: number, mayDelete: boolean): boolean {
  const type = c.types.of(node)
  const {parts} = type
  if (parts === null || parts.expiring(node) === 0) return false
  if (parts.count(node) > WATCHED_PARTS_MAX) {
    // Too many parts to scan. Run a step of active expiry instead, which marks watchers dirty as any write does.
    c.engine.expiry.work(c.now, WATCHED_PARTS_MAX)
    return false
  }
  const due: Buffer[] = []
  type.each(node, new Change(), ({part, partOff, partLen, at}) => {
    if (at <= c.now) due.push(Buffer.from(part.subarray(partOff, partOff + partLen)))
  })
  let left = node
  if (mayDelete) for (const name of due) left = parts.expire(c.effects, bucket, left, name)
  return due.length > 0
}
