/**
 * Helpers that the list commands share. After a command opens its list, `c.node` is the list's node, which any change
 * may move or delete. An element is changed by its label, which `c.types.lists.cursor` finds.
 */
import {ERR_WRONG_TYPE} from '../../execution/context.ts'
import {EVENT_GENERIC, EVENT_LIST} from '../../storage/changes/events.ts'
import {Change} from '../../../record/codec.ts'
import {OP_PART_CUT, OP_PART_DELETE, OP_PART_SET} from '../../../record/op.ts'
import {NO_EXPIRY, TYPE_LIST, typeOf} from '../../storage/keyspace/node.ts'
import {LABEL_BYTES, LABEL_MIDDLE, PART_OF_LIST, isLabel, writeLabel} from '../../storage/types/list/list-labels.ts'
import {freeLabel} from '../../storage/types/list/relabel.ts'
import {STEP} from '../../storage/types/list/list-block.ts'
import type {Context} from '../../execution/context.ts'

const name = Buffer.alloc(LABEL_BYTES)
const end = Buffer.alloc(LABEL_BYTES)

/**
 * Sets `c.node` to the list that is argument `i`, 0 if there is none. False (and the error is written) for another
 * type.
 */
export function openList(c: Context, i = 1): boolean {
  return isList(c, c.lookup(i))
}

/** As `openList`, counted as a hit or a miss. */
export function openListToRead(c: Context, i = 1): boolean {
  return isList(c, c.lookupRead(i))
}

function isList(c: Context, node: number): boolean {
  c.node = node
  if (node === 0 || typeOf(c.keyspace.memory, node) === TYPE_LIST) return true
  c.fail(ERR_WRONG_TYPE)
  return false
}

/**
 * Pushes the value to one end of the list in argument `i`, and creates the list if needed. The value must not be a view
 * of the list.
 */
export function push(c: Context, i: number, isLeft: boolean, value: Buffer, from: number, length: number): void {
  setElement(c, i, labelBeside(c, i, isLeft), value, from, length)
}

function labelBeside(c: Context, i: number, isLeft: boolean): number {
  if (c.node === 0) return LABEL_MIDDLE
  const end = c.types.lists.endLabel(c.node, isLeft)
  const label = isLeft ? end - STEP : end + STEP
  return isLabel(label) ? label : labelOfFull(c, i, isLeft)
}

/** Makes room for a label when the labels at this end are used up. */
function labelOfFull(c: Context, i: number, isLeft: boolean): number {
  const change = new Change()
  const key = c.copy(i)
  change.bucket = c.bucket
  change.hash = c.hash
  change.node = c.node
  change.setKey(key, 0, key.length)
  const label = freeLabel(c.effects, change, isLeft ? 0 : c.types.lists.count(c.node))
  c.node = change.node
  return label
}

/** Sets or creates the element with this label. The list in argument `i` must be the key that was looked up last. */
export function setElement(c: Context, i: number, label: number, value: Buffer, from: number, length: number): void {
  const change = c.changeOf(i, c.node, OP_PART_SET)
  writeLabel(name, label)
  change.type = PART_OF_LIST
  change.setPart(name, 0, LABEL_BYTES)
  change.setValue(value, from, length)
  change.at = NO_EXPIRY
  c.node = c.effects.apply(change)
}

/**
 * Deletes `count` elements from `position` on, and the list if none remain. `first` is the label of the first of them,
 * if known. Argument `i` must be the key that was looked up last.
 */
export function removeElements(c: Context, i: number, position: number, count: number, first = Number.NaN): void {
  const {lists} = c.types
  if (count === 0) return
  const total = lists.count(c.node)
  if (count >= total) {
    c.effects.delete(c.bucket, c.node)
    c.node = 0
    return
  }
  if (Number.isNaN(first)) lists.cursor.seek(c.node, position)
  const label = Number.isNaN(first) ? lists.cursor.label : first
  const change = c.changeOf(i, c.node, count === 1 ? OP_PART_DELETE : OP_PART_CUT)
  change.type = PART_OF_LIST
  writeLabel(name, label)
  change.setPart(name, 0, count > 1 && position === 0 ? 0 : LABEL_BYTES)
  const hasEnd = count > 1 && position + count < total
  if (hasEnd) {
    lists.cursor.seek(c.node, position + count)
    writeLabel(end, lists.cursor.label)
  }
  change.setValue(end, 0, hasEnd ? LABEL_BYTES : 0)
  c.node = c.effects.apply(change)
}

/**
 * Writes `count` elements from one end of the list in argument `i` to the reply, and deletes them. The list must have
 * that many.
 */
export function takeElements(c: Context, i: number, isLeft: boolean, count: number): void {
  if (count === 0) return
  const {lists} = c.types
  const {cursor} = lists
  const total = lists.count(c.node)
  cursor.seek(c.node, isLeft ? 0 : total - 1)
  for (let left = count; ;) {
    const {at} = cursor
    c.out.bulk(at.bytes, at.valueOff, at.valueLen, at.view)
    if (--left === 0) break
    if (isLeft) cursor.forward()
    else cursor.back()
  }
  // The cursor is at the last element taken. From the right, or with a count of 1, that is the first one to delete.
  // Otherwise the deletion starts at the head of the list, and the label is not used.
  removeElements(c, i, isLeft ? 0 : total - count, count, cursor.label)
  notifyPopped(c, i, isLeft)
}

/** Sends the `lpop` or `rpop` notification for argument `i`, and `del` if the list is now gone. */
export function notifyPopped(c: Context, i: number, isLeft: boolean): void {
  c.notify(EVENT_LIST, isLeft ? 'lpop' : 'rpop', i)
  if (c.node === 0) c.notify(EVENT_GENERIC, 'del', i)
}
