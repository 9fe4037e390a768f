/** Visits the parts of a value of any type in portions. */
import {Change} from '../../../record/codec.ts'
import {isLarge} from '../keyspace/node.ts'
import type {Memory} from '../keyspace/memory.ts'
import type {KeyType, PartVisitor} from './type.ts'

/** One call visits at most this many table slots for each part that was asked for. */
const SLOTS_PER_PART = 10

/**
 * Visits all parts of a small value, or about `count` of a large one from the cursor on (0 at first). Returns the next
 * cursor, 0 = the end.
 */
export function scanParts(
  memory: Memory,
  type: KeyType,
  node: number,
  cursor: number,
  count: number,
  visit: PartVisitor,
): number {
  const part = new Change()
  if (type.parts === null || !isLarge(memory, node)) {
    type.each(node, part, visit)
    return 0
  }
  let seen = 0
  let next = cursor
  const visitPart: PartVisitor = (found) => {
    seen++
    visit(found)
  }
  for (let steps = 0; seen < count && steps < count * SLOTS_PER_PART; steps++) {
    next = type.parts.scan(node, next, part, visitPart)
    if (next === 0) break
  }
  return next
}
