/** Commands that add and remove entries: XADD XTRIM XDEL XSETID. */
import {ERR_NOT_INTEGER, ERR_NO_SUCH_KEY, ERR_SYNTAX} from '../../execution/context.ts'
import {EVENT_STREAM} from '../../storage/changes/events.ts'
import {isKeyTooLong} from '../shared/arguments.ts'
import {addEntry, deleteEntry, idArgument, idArguments, openSequence, openStream, setHead} from './access.ts'
import {ID_MAX, SEQ_MAX, idOf, replyIdAt} from '../../storage/types/stream/id.ts'
import {ENTRY_ID_AT, PartName} from '../../storage/types/stream/part-name.ts'
import {NODES_AT_ONCE, REFERENCE_MODES, trimStream} from './trim.ts'
import type {Context} from '../../execution/context.ts'
import type {Id} from '../../storage/types/stream/id.ts'
import type {Trim} from './trim.ts'

const MAX_AND_MIN = 'ERR syntax error, MAXLEN and MINID options at the same time are not compatible'
const AT_ONCE_MAX = 1_000_000
const AT_ONCE_DEFAULT = 10_000

interface Options {
  readonly trim: Trim
  isOnlyOld: boolean
  /** The index of the new entry's id argument. For XTRIM it is `argc`. */
  idAt: number
}

const noTrim = (): Trim => ({by: 'none', isAbout: false, length: 0, id: 0n, limit: 0, mode: null})
const PLAIN: Options = {trim: noTrim(), isOnlyOld: false, idAt: 2}
/** The name of the entry that is being added. */
const entry = new PartName()

/** Parses the options of XTRIM, or those before the id of XADD. Null if an error was written. */
function optionsOf(c: Context, isAdd: boolean): Options | null {
  const trim = noTrim()
  const options: Options = {trim, isOnlyOld: false, idAt: c.argc}
  let hasLimit = false
  for (let i = 2; i < c.argc; i++) {
    const hasMore = i + 1 < c.argc
    if (isAdd && c.is(i, '*')) {
      options.idAt = i
      break
    } else if (hasMore && (c.is(i, 'MAXLEN') || c.is(i, 'MINID'))) {
      if (trim.by !== 'none') return refuse(c, MAX_AND_MIN)
      trim.by = c.is(i, 'MAXLEN') ? 'length' : 'id'
      trim.isAbout = i + 2 < c.argc && c.is(i + 1, '~')
      i += trim.isAbout || (i + 2 < c.argc && c.is(i + 1, '=')) ? 2 : 1
      if (!readThreshold(c, i, trim)) return null
    } else if (hasMore && c.is(i, 'LIMIT')) {
      const limit = c.index(++i)
      if (Number.isNaN(limit)) return refuse(c, ERR_NOT_INTEGER)
      if (limit < 0) return refuse(c, 'ERR The LIMIT argument must be >= 0.')
      trim.limit = limit
      hasLimit = true
    } else if (isAdd && c.is(i, 'NOMKSTREAM')) options.isOnlyOld = true
    else if (trim.mode === null && readMode(c, i, trim)) continue
    else if (isAdd) {
      options.idAt = i
      break
    } else return refuse(c, ERR_SYNTAX)
  }
  return isLimitRight(c, trim, isAdd, hasLimit) ? options : null
}

function refuse(c: Context, error: string): null {
  c.fail(error)
  return null
}

function readMode(c: Context, i: number, trim: Trim): boolean {
  for (const mode of REFERENCE_MODES) if (c.is(i, mode)) trim.mode = mode
  return trim.mode !== null
}

function readThreshold(c: Context, i: number, trim: Trim): boolean {
  if (trim.by === 'id') {
    const id = idArgument(c, i)
    trim.id = id ?? 0n
    return id !== null
  }
  trim.length = c.index(i)
  if (Number.isNaN(trim.length)) c.fail(ERR_NOT_INTEGER)
  else if (trim.length < 0) c.fail('ERR The MAXLEN argument must be >= 0.')
  return trim.length >= 0
}

/**
 * LIMIT is valid only with `~`, which has a default limit. The exception is a migration: the old server replicates `~`
 * as `=`, and leaves LIMIT in.
 */
function isLimitRight(c: Context, trim: Trim, isAdd: boolean, hasLimit: boolean): boolean {
  const error =
    trim.limit > 0 && trim.by === 'none'
      ? 'ERR syntax error, LIMIT cannot be used without specifying a trimming strategy'
      : !isAdd && trim.by === 'none'
        ? 'ERR syntax error, XTRIM must be called with MAXLEN or MINID'
        : hasLimit && !trim.isAbout && !c.session.isOfOtherServer
          ? 'ERR syntax error, LIMIT cannot be used without the special ~ option'
          : null
  if (error !== null) {
    c.fail(error)
    return false
  }
  if (!hasLimit && trim.isAbout) {
    const limit = NODES_AT_ONCE * c.types.streams.nodeEntries
    trim.limit = limit <= 0 ? AT_ONCE_DEFAULT : Math.min(limit, AT_ONCE_MAX)
  }
  return true
}

/** The id that is asked for with `<ms>-*`, or with `*` (null). */
function newId(c: Context, ms: bigint | null, lastId: Id): Id {
  if (ms === null) {
    const now = idOf(BigInt(Math.floor(c.now)), 0n)
    return now > lastId ? now : lastId + 1n
  }
  if (ms !== lastId >> 64n) return idOf(ms, 0n)
  return (lastId & SEQ_MAX) === SEQ_MAX ? lastId : lastId + 1n
}

/** Names the entry by the id that was given, or by a new one; false if the error is written. */
function nameEntry(c: Context, given: Id | null, ms: bigint | null): boolean {
  const lastId = c.node === 0 ? 0n : c.types.streams.parts.head.lastId(c.node)
  const id = given ?? newId(c, ms, lastId)
  if (lastId === ID_MAX) c.fail('ERR The stream has exhausted the last possible ID, unable to add more items')
  else if (id <= lastId) c.fail('ERR The ID specified in XADD is equal or smaller than the target stream top item')
  else entry.entry(id)
  return lastId !== ID_MAX && id > lastId
}

export function xadd(c: Context): void {
  const options = c.is(2, '*') ? PLAIN : optionsOf(c, true)
  if (options === null) return
  const {trim, isOnlyOld, idAt} = options
  const isNext = c.is(idAt, '*')
  const ms = isNext ? null : openSequence(c.text(idAt))
  const isOpen = isNext || ms !== null
  const given = isOpen ? null : idArgument(c, idAt)
  if (!isOpen && given === null) return
  const fields = c.argc - idAt - 1
  if (fields < 2 || fields % 2 === 1) return c.wrongArity()
  if (given === 0n) return c.fail('ERR The ID specified in XADD must be greater than 0-0')
  if (isKeyTooLong(c, 1) || !openStream(c)) return
  if (c.node === 0 && isOnlyOld) return c.out.null()
  const isNamed = isNext && c.node !== 0 && c.types.streams.parts.head.nameNext(c.node, c.now, entry)
  if (!isNamed && !nameEntry(c, given, ms)) return
  if (trim.by !== 'none') c.effects.beginGroup()
  addEntry(c, entry, idAt + 1)
  c.notify(EVENT_STREAM, 'xadd')
  if (trimStream(c, trim) > 0) c.notify(EVENT_STREAM, 'xtrim')
  if (trim.by !== 'none') c.effects.endGroup()
  replyIdAt(c.out, entry.bytes, ENTRY_ID_AT)
}

export function xtrim(c: Context): void {
  const options = optionsOf(c, false)
  if (options === null || !openStream(c)) return
  c.effects.beginGroup()
  const count = c.node === 0 ? 0 : trimStream(c, options.trim)
  c.effects.endGroup()
  if (count > 0) c.notify(EVENT_STREAM, 'xtrim')
  c.out.integer(count)
}

export function xdel(c: Context): void {
  if (!openStream(c)) return
  if (c.node === 0) return c.out.integer(0)
  const ids = idArguments(c, 2)
  if (ids === null) return
  let count = 0
  c.effects.beginGroup()
  for (const id of ids) {
    if (!c.types.streams.hasEntry(c.node, id)) continue
    deleteEntry(c, id)
    count++
  }
  c.effects.endGroup()
  if (count > 0) c.notify(EVENT_STREAM, 'xdel')
  c.out.integer(count)
}

export function xsetid(c: Context): void {
  const id = idArgument(c, 2)
  if (id === null) return
  let added = -1n
  let deletedId = 0n
  for (let i = 3; i < c.argc; i += 2) {
    if (i + 1 < c.argc && c.is(i, 'ENTRIESADDED')) {
      const count = c.int64(i + 1)
      if (count === null) return c.fail(ERR_NOT_INTEGER)
      if (count < 0n) return c.fail('ERR entries_added must be positive')
      added = count
    } else if (i + 1 < c.argc && c.is(i, 'MAXDELETEDID')) {
      const deleted = idArgument(c, i + 1)
      if (deleted === null) return
      if (id < deleted) {
        return c.fail('ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id')
      }
      deletedId = deleted
    } else return c.fail(ERR_SYNTAX)
  }
  if (!openStream(c)) return
  if (c.node === 0) return c.fail(ERR_NO_SUCH_KEY)
  const {streams} = c.types
  const {head} = streams.parts
  // Redis 7.0 allows such an id, so a migration must accept it.
  if (id < head.deletedId(c.node) && !c.session.isOfOtherServer) {
    return c.fail('ERR The ID specified in XSETID is smaller than current max_deleted_entry_id')
  }
  const entries = head.entries(c.node)
  if (entries > 0 && id < streams.topId(c.node)) {
    return c.fail('ERR The ID specified in XSETID is smaller than the target stream top item')
  }
  if (entries > 0 && added >= 0n && BigInt(entries) > added) {
    return c.fail('ERR The entries_added specified in XSETID is smaller than the target stream length')
  }
  setHead(c, 1, id, deletedId === 0n ? head.deletedId(c.node) : deletedId, added < 0n ? head.added(c.node) : added)
  c.notify(EVENT_STREAM, 'xsetid')
  c.out.ok()
}
