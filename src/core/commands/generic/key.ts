/**
 * Commands that delete, count and rename keys of any type. Expiry is in expire.ts, SCAN and KEYS in scan.ts, COPY in
 * copy.ts, and OBJECT in object.ts.
 */
import {ERR_NO_SUCH_KEY, ERR_SYNTAX} from '../../execution/context.ts'
import {OP_DELETE} from '../../../record/op.ts'
import {isKeyTooLong} from '../shared/arguments.ts'
import {copy} from './copy.ts'
import {expire, expireat, expiretime, persist, pexpire, pexpireat, pexpiretime, pttl, ttl} from './expire.ts'
import {keys, scan} from './scan.ts'
import {OBJECT_COMMANDS} from './object.ts'
import {startRename} from './jobs-copy.ts'
import {withHandlers} from '../../execution/handlers.ts'
import {EVENT_GENERIC} from '../../storage/changes/events.ts'
import {KEY_SPECS} from './key-specs.ts'
import {randomkey} from './random-key.ts'
import {flushAll, flushOne} from '../database/flush.ts'
import {spreadRandomKey, spreadSize} from '../database/spread/whole.ts'
import {flushMaster} from '../database/cluster-flush.ts'
import {servedKeys} from '../../execution/sizes/served-keys.ts'
import {BLESS_COMMAND} from './bless.ts'
import type {CommandSpec} from '../../execution/command/command.ts'
import type {Context} from '../../execution/context.ts'

function del(c: Context): void {
  let deleted = 0
  c.effects.beginGroup()
  for (let i = 1; i < c.argc; i++) {
    const node = c.lookupKey(i)
    if (node === 0) {
      c.missedDeletion(i)
      continue
    }
    c.effects.delete(c.bucket, node)
    c.notify(EVENT_GENERIC, 'del', i)
    deleted++
  }
  c.effects.endGroup()
  c.out.integer(deleted)
}

function exists(c: Context): void {
  let found = 0
  for (let i = 1; i < c.argc; i++) if (c.peekRead(i) !== 0) found++
  c.out.integer(found)
}

function touch(c: Context): void {
  let found = 0
  for (let i = 1; i < c.argc; i++) if (c.lookupRead(i) !== 0) found++
  c.out.integer(found)
}

function type(c: Context): void {
  const node = c.peekRead(1)
  c.out.simple(node === 0 ? 'none' : c.types.of(node).name)
}

function rename(c: Context): void {
  moveName(c, false)
}

export function renamenx(c: Context): void {
  moveName(c, true)
}

/** Renames key 1 to key 2. `isNew` is for RENAMENX: key 2 must not exist, and the reply is a number. */
function moveName(c: Context, isNew: boolean): void {
  if (isKeyTooLong(c, 2)) return
  const source = c.lookup(1)
  if (source === 0) return c.fail(ERR_NO_SUCH_KEY)
  const target = c.lookup(2)
  if (isNew && target !== 0) return c.out.integer(0)
  if (target !== source) {
    // A large value has a record for each part; without a listener only a pointer moves.
    if (c.effects.listener(c.bucket) !== null && c.types.takesSteps(source)) return startRename(c, isNew)
    c.effects.rename(c.changeOf(2, target, OP_DELETE), source)
    c.notify(EVENT_GENERIC, 'rename_from', 1)
    c.notify(EVENT_GENERIC, 'rename_to', 2)
  }
  if (isNew) c.out.integer(1)
  else c.out.ok()
}

function dbsize(c: Context): void {
  const {database} = c
  if (database?.isSpread) spreadSize(c)
  else c.out.integer(database === null ? servedKeys(c.engine) : c.keyspace.tags.keys[database.tag]!)
}

function flush(c: Context): void {
  if (c.argc > 2 || (c.argc === 2 && !c.is(1, 'ASYNC') && !c.is(1, 'SYNC'))) return c.fail(ERR_SYNTAX)
  if (c.database === null) flushMaster(c)
  else if (c.command.fullName === 'flushall') flushAll(c)
  else flushOne(c, c.database)
}

export const KEY_COMMANDS: readonly CommandSpec[] = [
  ...withHandlers(KEY_SPECS, {
    del,
    unlink: del,
    exists,
    touch,
    expire,
    pexpire,
    expireat,
    pexpireat,
    ttl,
    pttl,
    expiretime,
    pexpiretime,
    persist,
    type,
    rename,
    renamenx,
    copy,
    keys,
    scan,
    randomkey: (c) => (c.database?.isSpread ? spreadRandomKey(c) : randomkey(c)),
    dbsize,
    flushall: flush,
    flushdb: flush,
  }),
  ...OBJECT_COMMANDS,
  BLESS_COMMAND,
]
