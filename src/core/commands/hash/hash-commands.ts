/**
 * Hash commands that read and write single fields. Numbers are in hash-number.ts, reads of whole hashes in
 * hash-walk.ts, and field expiry in hash-expire.ts.
 *
 * Hot path: HGET and HSET, measured by `npm run bench`; they allocate nothing.
 */
import {NO_EXPIRY} from '../../storage/keyspace/node.ts'
import {EVENT_HASH} from '../../storage/changes/events.ts'
import {
  areNamesTooLong,
  deleteField,
  findField,
  makeHash,
  notifyDeleted,
  openHash,
  openHashToRead,
  replyField,
  setField,
} from './hash-access.ts'
import {hincrby, hincrbyfloat} from './hash-number.ts'
import {hgetall, hkeys, hscan, hvals} from './hash-walk.ts'
import {hrandfield} from './hash-random.ts'
import {
  hexpire,
  hexpireat,
  hexpiretime,
  hpersist,
  hpexpire,
  hpexpireat,
  hpexpiretime,
  hpttl,
  httl,
} from './hash-expire.ts'
import {hgetdel, hgetex, hsetex} from './hash-ex.ts'
import {withHandlers} from '../../execution/handlers.ts'
import {HASH_SPECS} from './hash-specs.ts'
import type {CommandSpec} from '../../execution/command/command.ts'
import type {Context} from '../../execution/context.ts'

function hget(c: Context): void {
  if (openHashToRead(c)) replyField(c, 2)
}

function hmget(c: Context): void {
  if (!openHashToRead(c)) return
  c.out.array(c.argc - 2)
  for (let i = 2; i < c.argc; i++) replyField(c, i)
}

function hset(c: Context): void {
  const created = setPairs(c)
  if (created >= 0) c.out.integer(created)
}

function hmset(c: Context): void {
  if (setPairs(c) >= 0) c.out.ok()
}

/** Sets the pairs from argument 2 on; returns how many fields are new, -1 if an error was written. */
function setPairs(c: Context): number {
  const argc = c.argc
  if ((argc & 1) !== 0) {
    c.wrongArity()
    return -1
  }
  if (areNamesTooLong(c, 2, 2) || !openHash(c)) return -1
  let created = 0
  if (argc === 4) created = setField(c, 2, NO_EXPIRY) ? 1 : 0
  else if (c.node === 0 && makeHash(c)) created = argc / 2 - 1
  else {
    c.effects.beginParts(c.bucket)
    for (let i = 2; i < argc; i += 2) if (setField(c, i, NO_EXPIRY)) created++
    c.effects.endParts()
  }
  c.notify(EVENT_HASH, 'hset')
  return created
}

function hsetnx(c: Context): void {
  if (areNamesTooLong(c, 2, 2) || !openHash(c)) return
  if (findField(c, 2)) return c.out.integer(0)
  setField(c, 2, NO_EXPIRY)
  c.notify(EVENT_HASH, 'hset')
  c.out.integer(1)
}

function hdel(c: Context): void {
  if (!openHash(c)) return
  let deleted = 0
  c.effects.beginGroup()
  for (let i = 2; i < c.argc; i++) {
    if (!findField(c, i)) continue
    deleteField(c, i)
    deleted++
  }
  c.effects.endGroup()
  if (deleted > 0) notifyDeleted(c)
  c.out.integer(deleted)
}

/** Expired fields count until they are deleted, as in Redis. */
function hlen(c: Context): void {
  if (openHashToRead(c)) c.out.integer(c.node === 0 ? 0 : c.types.hashes.count(c.node))
}

function hstrlen(c: Context): void {
  if (openHashToRead(c)) c.out.integer(findField(c, 2) ? c.types.hashes.length : 0)
}

function hexists(c: Context): void {
  if (openHashToRead(c)) c.out.integer(findField(c, 2) ? 1 : 0)
}

export const HASH_COMMANDS: readonly CommandSpec[] = withHandlers(HASH_SPECS, {
  hset,
  hmset,
  hsetnx,
  hget,
  hmget,
  hdel,
  hlen,
  hstrlen,
  hexists,
  hincrby,
  hincrbyfloat,
  hgetall,
  hkeys,
  hvals,
  hrandfield,
  hscan,
  hexpire,
  hpexpire,
  hexpireat,
  hpexpireat,
  httl,
  hpttl,
  hexpiretime,
  hpexpiretime,
  hpersist,
  hgetex,
  hsetex,
  hgetdel,
})
