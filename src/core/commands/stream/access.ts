/**
 * Helpers that the stream commands share. After a command opens its stream, `c.node` is the stream's node, which any
 * change may move. Changes apply to the stream that was looked up last, and `key` is the argument that names it.
 */
import {NO_EXPIRY} from '../../../record/codec.ts'
import {OP_PART_CUT, OP_PART_DELETE, OP_PART_SET} from '../../../record/op.ts'
import {ERR_WRONG_TYPE} from '../../execution/context.ts'
import {EVENT_STREAM} from '../../storage/changes/events.ts'
import {TYPE_STREAM, typeOf} from '../../storage/keyspace/node.ts'
import {ID_MAX, parseId, parseUint64, SEQ_MAX} from '../../storage/types/stream/id.ts'
import {PART_OF_STREAM, consumerValue, groupValue, pendingValue} from '../../storage/types/stream/part-value.ts'
import {PartName} from '../../storage/types/stream/part-name.ts'
import {setFields} from '../../storage/types/stream/fields.ts'
import {recordedHead} from '../../storage/types/stream/head.ts'
import type {Context} from '../../execution/context.ts'
import type {Consumer, Group, Pending} from '../../storage/types/stream/part-value.ts'
import type {Id} from '../../storage/types/stream/id.ts'

export const ERR_ID = 'ERR Invalid stream ID specified as stream command argument'
export const ERR_NO_NUMBER = 'ERR too many groups or consumers have names with the same hash; use another name'
const OPEN = 40

const name = new PartName()
const end = new PartName()

/**
 * Sets `c.node` to the stream that is argument `i`, 0 if there is none. False (and the error is written) for another
 * type.
 */
export function openStream(c: Context, i = 1): boolean {
  return isStream(c, c.lookup(i))
}

/** As `openStream`, counted as a hit or a miss. */
export function openStreamToRead(c: Context, i = 1): boolean {
  return isStream(c, c.lookupRead(i))
}

function isStream(c: Context, node: number): boolean {
  c.node = node
  if (node === 0 || typeOf(c.keyspace.memory, node) === TYPE_STREAM) return true
  c.fail(ERR_WRONG_TYPE)
  return false
}

/** Argument `i` as an id; `-` and `+` only if `isOpen`. Null if the error is written. */
export function idArgument(c: Context, i: number, missingSeq = 0n, isOpen = false): Id | null {
  const text = c.text(i)
  const id = isOpen && text === '-' ? 0n : isOpen && text === '+' ? ID_MAX : parseId(text, missingSeq)
  if (id === null) c.fail(ERR_ID)
  return id
}

/** Argument `i` as an end of a range; `(` leaves it out. Null if the error is written. */
export function endArgument(c: Context, i: number, isFirst: boolean): Id | null {
  const {buf, off, len} = c.request
  const isOpen = buf[off[i]!] === OPEN && len[i]! > 1
  const missing = isFirst ? 0n : SEQ_MAX
  if (!isOpen) return idArgument(c, i, missing, true)
  const id = parseId(c.text(i).slice(1), missing)
  if (id === null) {
    c.fail(ERR_ID)
    return null
  }
  const next = isFirst ? id + 1n : id - 1n
  if (next >= 0n && next <= ID_MAX) return next
  c.fail(`ERR invalid ${isFirst ? 'start' : 'end'} ID for the interval`)
  return null
}

/** Fails a known subcommand that has the wrong arguments. */
export function wrongSubcommand(c: Context): void {
  const [container] = c.command.fullName.split('|')
  const help = `Try ${container!.toUpperCase()} HELP.`
  c.fail(`ERR unknown subcommand or wrong number of arguments for '${shown(c, 1)}'. ${help}`)
}

/** All arguments from `first` on as ids; null if the error is written. */
export function idArguments(c: Context, first: number): Id[] | null {
  const ids: Id[] = []
  for (let i = first; i < c.argc; i++) {
    const id = idArgument(c, i)
    if (id === null) return null
    ids.push(id)
  }
  return ids
}

/** The milliseconds of `<ms>-*`; null if the argument is something else. */
export function openSequence(text: string): bigint | null {
  return text.endsWith('-*') ? parseUint64(text.slice(0, -2)) : null
}

function set(c: Context, key: number, value: Buffer): void {
  c.effects.change.setValue(value, 0, value.length)
  setPart(c, key, name)
}

/** The caller must have set the value of the command's change. */
function setPart(c: Context, key: number, {bytes, length}: PartName): void {
  const change = c.changeOf(key, c.node, OP_PART_SET)
  change.type = PART_OF_STREAM
  change.setPart(bytes, 0, length)
  change.at = NO_EXPIRY
  c.node = c.effects.apply(change)
}

function remove(c: Context, key: number): void {
  const change = c.changeOf(key, c.node, OP_PART_DELETE)
  change.type = PART_OF_STREAM
  change.setPart(name.bytes, 0, name.length)
  c.node = c.effects.apply(change)
}

function cut(c: Context, key: number): void {
  const change = c.changeOf(key, c.node, OP_PART_CUT)
  change.type = PART_OF_STREAM
  change.setPart(name.bytes, 0, name.length)
  change.setValue(end.bytes, 0, end.length)
  c.node = c.effects.apply(change)
}

/** Sets the stream's metadata, and creates the stream if it is missing. */
export function setHead(c: Context, key: number, lastId: Id, deletedId: Id, added: bigint): void {
  name.head()
  set(c, key, recordedHead(lastId, deletedId, added))
}

/** Adds an entry whose fields are the arguments from `first` on. */
export function addEntry(c: Context, entry: PartName, first: number): void {
  setFields(c.effects.change, c.request, first)
  setPart(c, 1, entry)
}

export function deleteEntry(c: Context, id: Id): void {
  name.entry(id)
  remove(c, 1)
}

/** Deletes the entries below this id, or all of them (null). Returns how many. */
export function cutEntries(c: Context, id: Id | null): number {
  name.entry(0n)
  if (id === null) end.groups()
  else end.entry(id)
  cut(c, 1)
  return c.types.streams.parts.removed
}

export function setGroup(c: Context, key: number, group: Group): void {
  name.group(group.number)
  set(c, key, groupValue(group))
}

/** Deletes the group with its consumers and pending entries. */
export function deleteGroup(c: Context, key: number, group: number): void {
  name.allOfGroup(group)
  end.allOfGroup(group + 1)
  cut(c, key)
}

export function setConsumer(c: Context, key: number, group: number, consumer: Consumer): void {
  name.consumer(group, consumer.number)
  set(c, key, consumerValue(consumer))
}

export function setPending(c: Context, key: number, group: number, pending: Pending): void {
  name.pending(group, pending.id)
  set(c, key, pendingValue(pending))
}

export function deletePending(c: Context, key: number, group: number, id: Id): void {
  name.pending(group, id)
  remove(c, key)
}

/** The consumer that is argument `i`, made if it is not there; null if the error is written. */
export function consumerArgument(c: Context, key: number, group: number, i: number): Consumer | null {
  const wanted = c.copy(i)
  const {groups} = c.types.streams
  const found = groups.consumer(c.node, group, wanted)
  if (found !== null) return found
  const number = groups.freeConsumer(c.node, group, wanted)
  if (number < 0) {
    c.fail(ERR_NO_NUMBER)
    return null
  }
  const consumer = {number, name: wanted, seen: c.now, active: -1}
  setConsumer(c, key, group, consumer)
  c.notify(EVENT_STREAM, 'xgroup-createconsumer', key)
  return consumer
}

/**
 * Runs `change` as one atomic group of records. The group is closed even if `change` throws, as it does when the reply
 * becomes too large.
 */
export function asGroup(c: Context, change: () => void): void {
  c.effects.beginGroup()
  try {
    change()
  } finally {
    c.effects.endGroup()
  }
}

/** Argument `i` as it appears in error messages: its bytes up to the first zero byte. */
export function shown(c: Context, i: number): string {
  return c.latin1(i).split('\0', 1)[0]!
}

export function noGroup(c: Context, text: string, key: number, group: number): void {
  c.fail(
    `NOGROUP ${text.replace('$key', () => shown(c, key).slice(c.tagBytes)).replace('$group', () => shown(c, group))}`,
  )
}
