/**
 * Finds a label for an element that is inserted between two others. If their labels leave no room, it relabels the
 * smallest range of neighbours that is sparse enough. So a million inserts at one place each relabel only a few
 * elements. (Order maintenance: Bender, Cole, Demaine, Farach-Colton, Zito, 2002.)
 */
import {NO_EXPIRY} from '../../../../record/codec.ts'
import {OP_PART_DELETE, OP_PART_SET} from '../../../../record/op.ts'
import {STEP} from './list-block.ts'
import {LABEL_BYTES, LABEL_MIDDLE, PART_OF_LIST, isLabel, writeLabel} from './list-labels.ts'
import type {Change} from '../../../../record/codec.ts'
import type {Effects} from '../../changes/effects.ts'
import type {ListStore} from './list-store.ts'

/** The number of neighbours on each side that relabelling tries first. It doubles until the range is sparse enough. */
const REACH_MIN = 4
/** The minimum distance between labels in a relabelled range. */
const GAP_MIN = 8

interface Element {
  readonly from: number
  readonly to: number
  readonly value: Buffer
}

/**
 * Returns an unused label for an element to be inserted at index `place` of the change's list, relabelling others if
 * needed. `change.node` must be the list's node, and is updated if the list moves.
 */
export function freeLabel(effects: Effects, change: Change, place: number): number {
  const {lists} = effects.keyspace.types
  const before = labelAt(lists, change.node, place - 1)
  const after = labelAt(lists, change.node, place)
  if (before !== -Infinity && after !== Infinity) {
    return after - before > 1 ? Math.floor((before + after) / 2) : relabel(effects, change, place)
  }
  const label = after === Infinity ? before + STEP : after - STEP
  if (isLabel(label)) return label
  centre(effects, change)
  return freeLabel(effects, change, place)
}

/**
 * Relabels all elements around the middle label, when the labels have run out at one end. That takes decades of pushes
 * or a crafted RESTORE payload, so it is not split into steps.
 */
function centre(effects: Effects, change: Change): void {
  const {lists} = effects.keyspace.types
  const total = lists.count(change.node)
  move(effects, change, elements(lists, change.node, 0, total, spread(-Infinity, Infinity, total)))
}

/** The label of the element at `place`. -Infinity before the list's start, and Infinity past its end. */
function labelAt(lists: ListStore, node: number, place: number): number {
  if (place < 0) return -Infinity
  if (place >= lists.count(node)) return Infinity
  lists.cursor.seek(node, place)
  return lists.cursor.label
}

function relabel(effects: Effects, change: Change, place: number): number {
  const {lists} = effects.keyspace.types
  const total = lists.count(change.node)
  for (let reach = REACH_MIN; ; reach *= 2) {
    const from = Math.max(0, place - reach)
    const to = Math.min(total, place + reach)
    const low = labelAt(lists, change.node, from - 1)
    const high = labelAt(lists, change.node, to)
    // The count includes the new element.
    const count = to - from + 1
    if (high - low < (count + 1) * GAP_MIN) continue
    const labelOf = spread(low, high, count)
    move(
      effects,
      change,
      elements(lists, change.node, from, to, (i) => labelOf(from + i < place ? i : i + 1)),
    )
    return labelOf(place - from)
  }
}

/**
 * Returns a function that gives `count` evenly spaced labels between `low` and `high`, either of which may be infinite.
 */
function spread(low: number, high: number, count: number): (i: number) => number {
  if (low === -Infinity && high === Infinity) return (i) => LABEL_MIDDLE + (i - (count >>> 1)) * STEP
  if (high === Infinity) return (i) => low + (i + 1) * STEP
  if (low === -Infinity) return (i) => high - (count - i) * STEP
  return (i) => low + Math.floor(((high - low) * (i + 1)) / (count + 1))
}

function elements(
  lists: ListStore,
  node: number,
  from: number,
  to: number,
  labelOf: (i: number) => number,
): readonly Element[] {
  const {cursor} = lists
  const found: Element[] = []
  cursor.seek(node, from)
  for (let i = 0; i < to - from; i++) {
    const {bytes, valueOff, valueLen} = cursor.at
    const value = Buffer.from(bytes.subarray(valueOff, valueOff + valueLen))
    found.push({from: cursor.label, to: labelOf(i), value})
    cursor.forward()
  }
  return found
}

/**
 * Moves elements to their new labels. Elements that move up go last first, and those that move down go first to last,
 * so that no element lands on a label that is still in use.
 */
function move(effects: Effects, change: Change, moved: readonly Element[]): void {
  const name = Buffer.alloc(LABEL_BYTES)
  change.type = PART_OF_LIST
  change.at = NO_EXPIRY
  const up = moved.filter(({from, to}) => to > from).reverse()
  const down = moved.filter(({from, to}) => to < from)
  for (const {from, to, value} of [...up, ...down]) {
    writeLabel(name, to)
    change.op = OP_PART_SET
    change.setPart(name, 0, LABEL_BYTES)
    change.setValue(value, 0, value.length)
    change.node = effects.apply(change)
    // Delete the old element after setting the new one. An empty list would be deleted and lose its expiry.
    writeLabel(name, from)
    change.op = OP_PART_DELETE
    change.node = effects.apply(change)
  }
}
