/**
 * MOVE and COPY ... DB: in one step if only this node holds both databases, else as a job (jobs-transfer.ts), whose
 * other half is DBTAKE.
 */
import {KEY_BYTES_MAX} from '../../../constants.ts'
import {park} from '../../execution/admission/admission.ts'
import {isKeyTooLong} from '../shared/arguments.ts'
import {ERR_NOT_INTEGER, ERR_SYNTAX, ERR_TOO_LONG} from '../../execution/context.ts'
import {EXPIRE_AT_MAX_MS} from '../generic/expire-time.ts'
import {startRestore} from '../generic/dump/restore-job.ts'
import {EVENT_GENERIC} from '../../storage/changes/events.ts'
import {NO_EXPIRY} from '../../storage/keyspace/node.ts'
import {ERR_NOT_INT32, ERR_NO_SUCH_DATABASE} from '../../execution/database/databases.ts'
import {ERR_NO_MASTER} from '../../../protocol/kvbatch.ts'
import {TransferJob} from './jobs-transfer.ts'
import {DetachedValue} from './detached-value.ts'
import {isOnlyHere} from '../../execution/database/reach.ts'
import type {Context} from '../../execution/context.ts'
import type {Destination} from './jobs-transfer.ts'

export const ERR_SAME_OBJECT = 'ERR source and destination objects are the same'

/** Argument `i` as the index of a database; -1 if the error is written. */
export function databaseArgument(c: Context, i: number): number {
  const index = c.index(i)
  if (index >= 0 && index < c.engine.databases.count) return index
  c.fail(Number.isNaN(index) ? ERR_NOT_INTEGER : (index | 0) === index ? ERR_NO_SUCH_DATABASE : ERR_NOT_INT32)
  return -1
}

export function move(c: Context): void {
  if (c.database === null) return c.fail('ERR MOVE is not allowed in cluster mode')
  const index = databaseArgument(c, 2)
  if (index === c.session.database) c.fail(ERR_SAME_OBJECT)
  else if (index >= 0) transfer(c, {index, name: c.copy(1).subarray(c.tagBytes), mode: 'MOVE'})
}

/** Moves or copies the key in argument 1. */
export function transfer(c: Context, to: Destination): void {
  const {engine} = c
  const destination = engine.databases.of(to.index)
  const {bucket, prefix} = destination
  const source = to.mode === 'MOVE' ? c.lookup(1) : c.lookupRead(1)
  if (source === 0) return c.out.integer(0)
  if (prefix.length + to.name.length > KEY_BYTES_MAX) return c.fail(ERR_TOO_LONG)
  const {forwarding} = engine.databases
  const isHere = isOnlyHere(engine, c.database!) && isOnlyHere(engine, destination)
  if (c.session.inTransaction || (isHere && (forwarding === null || !c.types.takesSteps(source)))) {
    if (engine.parking.isFree(bucket)) c.out.integer(transferHere(c, source, to) ? 1 : 0)
    else park(c, bucket)
  } else if (forwarding === null) c.fail(ERR_NO_MASTER)
  else engine.startJob(c, new TransferJob(c, forwarding, to))
}

/** False if the key already exists in the destination. */
function transferHere(c: Context, source: number, {index, name, mode}: Destination): boolean {
  const {engine, effects, keyspace} = c
  const {bucket, prefix, tag} = engine.databases.of(index)
  engine.tagUsage.note('databases', tag)
  const key = Buffer.concat([prefix, name])
  const target = keyspace.find(bucket, keyspace.hash(key, 0, key.length), key, 0, key.length)
  const isThere = target !== 0 && !keyspace.isExpired(target, c.expiredAt)
  engine.gate?.touch(bucket, true)
  if (isThere && mode !== 'REPLACE') return false
  effects.beginGroup()
  if (isThere) effects.delete(bucket, target)
  else if (target !== 0) effects.deleteExpired(bucket, target)
  new DetachedValue(c, source).put(c, bucket, key)
  if (mode === 'MOVE') {
    effects.delete(c.bucket, source)
    c.notify(EVENT_GENERIC, 'move_from')
  }
  effects.endGroup()
  engine.gate?.touch(bucket, true)
  if ((effects.events.mask & EVENT_GENERIC) !== 0) effects.events.emit(EVENT_GENERIC, eventOf(mode), key, 0, key.length)
  return true
}

function eventOf(mode: string): string {
  return mode === 'MOVE' ? 'move_to' : 'copy_to'
}

/**
 * DBTAKE key expiry payload mode [NO-EVICT]: replies OK, or 0 if the key already exists. The mode LOOK stores nothing,
 * and only gives that reply.
 */
export function dbtake(c: Context): void {
  const mode = c.text(4).toUpperCase()
  const at = c.integer(2)
  if (!['MOVE', 'COPY', 'REPLACE', 'LOOK'].includes(mode) || !(at >= 0)) return c.fail(ERR_SYNTAX)
  if (isKeyTooLong(c, 1)) return
  if (c.lookup(1) !== 0 && mode !== 'REPLACE') return c.out.integer(0)
  if (mode === 'LOOK') return c.out.ok()
  const until = at === 0 ? NO_EXPIRY : Math.min(at, EXPIRE_AT_MAX_MS)
  startRestore(c, {until, idle: -1, event: eventOf(mode), isBlessed: c.argc > 5})
}
