/** Writes a value of a type that Redis has as a module, in that module's RDB format (rdb/read-module.ts), in steps. */
import {BLOOM_TYPE_NAME, JSON_TYPE_NAME, SUGGESTIONS_TYPE_NAME} from '../../../../base/modules.ts'
import {HEAD_BYTES} from '../../../../json/text/pieces.ts'
import {totalOf} from '../../../../rdb/bloom-head.ts'
import {ITEMS_END, beginString, moduleId, writeDouble, writeUnsigned} from '../../../../rdb/module-items.ts'
import {BLOOM_VERSION, JSON_AS_TEXT, SUGGESTIONS_WITH_PAYLOADS} from '../../../../rdb/read-module.ts'
import {STEP_BYTES, type Reading} from '../../../../rdb/value-sink.ts'
import {entryAt} from '../suggestions/suggestions-type.ts'
import {suggestionIn} from '../../../../search/suggest/entry.ts'
import type {RdbOutput} from '../../../../rdb/output.ts'
import type {Types} from '../registry.ts'

const JSON_ID = moduleId(JSON_TYPE_NAME, JSON_AS_TEXT)
const BLOOM_ID = moduleId(BLOOM_TYPE_NAME, BLOOM_VERSION)
const SUGGESTIONS_ID = moduleId(SUGGESTIONS_TYPE_NAME, SUGGESTIONS_WITH_PAYLOADS)
const BYTES_PER_COST = 1024

/** `find` returns the key's current node, which may move between steps. */
export function* writeModuleValue(types: Types, find: () => number, out: RdbOutput): Reading {
  const {name} = types.of(find())
  const write = name === JSON_TYPE_NAME ? writeDocument : name === BLOOM_TYPE_NAME ? writeFilter : writeSuggestions
  yield* write(types, find, out)
  out.byte(ITEMS_END)
}

function* writeDocument({documents}: Types, find: () => number, out: RdbOutput): Reading {
  const index = documents.indexOf(find())
  out.length(JSON_ID)
  beginString(out, index.bytes)
  for (const [piece, label] of index.labels.entries()) {
    const {bytes, valueOff, valueLen} = documents.piece(find(), label)
    out.raw(bytes, valueOff + HEAD_BYTES, index.lengthOf(piece))
    yield 1 + valueLen / BYTES_PER_COST
  }
}

function* writeFilter({filters}: Types, find: () => number, out: RdbOutput): Reading {
  const head = filters.head(find()) ?? {options: 0, expansion: 0, layers: []}
  out.length(BLOOM_ID)
  writeUnsigned(out, totalOf(head, 'items'), head.layers.length, head.options, head.expansion)
  for (const [i, layer] of head.layers.entries()) {
    writeUnsigned(out, layer.capacity)
    writeDouble(out, layer.error)
    writeUnsigned(out, layer.hashes)
    writeDouble(out, layer.bitsPerItem)
    writeUnsigned(out, layer.bits, layer.log2)
    beginString(out, layer.bytes)
    for (let at = 0; at < layer.bytes; at += STEP_BYTES) {
      const chunk = filters.chunk(find(), i, at, Math.min(layer.bytes, at + STEP_BYTES))
      out.raw(chunk)
      yield 1 + chunk.length / BYTES_PER_COST
    }
    writeUnsigned(out, layer.items)
  }
}

function* writeSuggestions({suggestions}: Types, find: () => number, out: RdbOutput): Reading {
  const count = suggestions.count(find())
  const writeText = (bytes: Buffer): void => {
    beginString(out, bytes.length + 1)
    out.raw(bytes)
    out.byte(0)
  }
  out.length(SUGGESTIONS_ID)
  writeUnsigned(out, count)
  for (let rank = 0; rank < count; rank++) {
    const {text, score, payload} = suggestionIn(entryAt(suggestions, find(), rank))
    writeText(text)
    writeDouble(out, score)
    writeText(payload)
    yield 2 + payload.length / BYTES_PER_COST
  }
}
