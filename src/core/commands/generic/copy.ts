/** COPY: copies the value and expiry of a key to another name. */
import {ERR_SYNTAX, ERR_NOT_INTEGER} from '../../execution/context.ts'
import {Change, NO_EXPIRY} from '../../../record/codec.ts'
import {expireAt} from '../../storage/keyspace/node.ts'
import {startCopy} from './jobs-copy.ts'
import {EVENT_GENERIC, EVENT_NEW} from '../../storage/changes/events.ts'
import {isKeyTooLong} from '../shared/arguments.ts'
import {ERR_SAME_OBJECT, databaseArgument, transfer} from '../database/transfer.ts'
import type {Context} from '../../execution/context.ts'

/** Redis' default number of databases. COPY checks the index against it, although a cluster uses only database 0. */
const DATABASES = 16n

export function copy(c: Context): void {
  let isReplace = false
  let isElsewhere = false
  let index = c.session.database
  for (let i = 3; i < c.argc; i++) {
    if (c.is(i, 'REPLACE')) isReplace = true
    else if (c.is(i, 'DB') && i + 1 < c.argc && c.database !== null) {
      index = databaseArgument(c, ++i)
      if (index < 0) return
    } else if (c.is(i, 'DB') && i + 1 < c.argc) {
      const database = c.int64(++i)
      if (database === null) return c.fail(ERR_NOT_INTEGER)
      if (database < 0n || database >= DATABASES) return c.fail('ERR DB index is out of range')
      isElsewhere = database !== 0n
    } else return c.fail(ERR_SYNTAX)
  }
  if (isElsewhere) return c.fail('ERR Copying to another database is not allowed in cluster mode')
  if (index !== c.session.database)
    return transfer(c, {index, name: c.copy(2).subarray(c.tagBytes), mode: isReplace ? 'REPLACE' : 'COPY'})
  const {buf, off, len} = c.request
  const isSame = buf.compare(buf, off[1], off[1]! + len[1]!, off[2], off[2]! + len[2]!) === 0
  if (isSame) return c.fail(ERR_SAME_OBJECT)
  if (isKeyTooLong(c, 2)) return
  const source = c.lookupRead(1)
  if (source === 0) return c.out.integer(0)
  const target = c.lookup(2)
  if (target !== 0 && !isReplace) return c.out.integer(0)
  if (c.types.takesSteps(source)) return startCopy(c)
  c.effects.beginGroup()
  copyValue(c, source, target)
  c.effects.endGroup()
  c.notify(EVENT_GENERIC, 'copy_to', 2)
  c.out.integer(1)
}

function copyValue(c: Context, source: number, target: number): void {
  const type = c.types.of(source)
  const until = expireAt(c.keyspace.memory, source)
  const {buf, off, len} = c.request
  const change = new Change()
  change.bucket = c.bucket
  change.hash = c.hash
  change.node = target
  change.setKey(buf, off[2]!, len[2]!)
  if (type.parts !== null && target !== 0) {
    c.effects.delete(c.bucket, target)
    change.node = 0
  }
  type.each(source, change, () => {
    change.node = c.effects.apply(change)
  })
  c.effects.setBlessed(c.bucket, change.node, c.keyspace.blessed.has(c.bucket, source))
  if (type.parts !== null && until !== NO_EXPIRY) c.effects.setExpiry(c.bucket, change.node, until)
  // Redis deletes the old key first, and so sends `new`.
  if (type.parts === null && target !== 0) c.notify(EVENT_NEW, 'new', 2)
}
