/** Computes MEMORY USAGE for values whose parts are nodes of a table. */
import {DESCRIPTOR_BYTES} from '../keyspace/dict.ts'
import {isLarge, tableOf} from '../keyspace/node.ts'
import type {KeyStore} from '../keyspace/key-store.ts'

/** Bytes of the key's node, and of its table with the parts if it is large; these are judged by about so many samples. */
export function memoryWithTable({memory, dict}: KeyStore, node: number, samples: number): number {
  const own = memory.capacity(node)
  if (!isLarge(memory, node)) return own
  const table = tableOf(memory, node)
  let seen = 0
  let bytes = 0
  for (let cursor = 0; seen < samples;) {
    cursor = dict.scan(table, cursor, (part) => {
      seen++
      bytes += memory.capacity(part)
    })
    if (cursor === 0) break
  }
  const ofParts = seen === 0 ? 0 : Math.round((bytes / seen) * dict.count(table))
  return own + DESCRIPTOR_BYTES + dict.tableBytes(table) + ofParts
}
