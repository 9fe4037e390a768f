/** Helpers that the string commands share. */
import {OP_SET} from '../../../record/op.ts'
import {TYPE_STRING, pageBytes, pageView, typeOf, valueLength, valueOffset} from '../../storage/keyspace/node.ts'
import type {Context} from '../../execution/context.ts'

export function isString(c: Context, node: number): boolean {
  return typeOf(c.keyspace.memory, node) === TYPE_STRING
}

/** Writes the string of `node` as the reply. */
export function replyString(c: Context, node: number): void {
  const memory = c.keyspace.memory
  c.out.bulk(pageBytes(memory, node), valueOffset(memory, node), valueLength(memory, node), pageView(memory, node))
}

/** Sets the key in argument `key` to the string in argument `value`. `node` is the key's current node, or 0. */
export function setFromArgs(c: Context, key: number, value: number, node: number, at: number): number {
  const {buf, off, len} = c.request
  const change = c.changeOf(key, node, OP_SET)
  change.setValue(buf, off[value]!, len[value]!)
  change.at = at
  return c.effects.apply(change)
}

/** The key that is argument 1 becomes the first bytes of `value`. */
export function setBytes(c: Context, node: number, value: Buffer, length: number, at: number): void {
  const change = c.changeOf(1, node, OP_SET)
  change.setValue(value, 0, length)
  change.at = at
  c.effects.apply(change)
}

/** True if the string of `node` equals argument `i`. */
export function stringEquals(c: Context, node: number, i: number): boolean {
  const memory = c.keyspace.memory
  const {buf, off, len} = c.request
  const start = valueOffset(memory, node)
  if (valueLength(memory, node) !== len[i]) return false
  return pageBytes(memory, node).compare(buf, off[i], off[i]! + len[i], start, start + len[i]) === 0
}
