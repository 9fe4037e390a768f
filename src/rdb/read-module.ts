/** Reads the values of RedisJSON, valkey-json, RedisBloom and RediSearch. Bad bytes throw an RdbError. */
import {BLOOM_TYPE_NAME, JSON_TYPE_NAME, MODULE_TYPES, SUGGESTIONS_TYPE_NAME} from '../base/modules.ts'
import {Meter, type Work} from '../json/meter.ts'
import {compact} from '../json/text/compact.ts'
import {JsonError, JsonLimitError} from '../json/tokens.ts'
import {HASHES_MAX, headProblem, type BloomLayer} from './bloom-head.ts'
import {RdbError, damaged} from './format.ts'
import {textOfCbor} from './json-cbor.ts'
import {textOfTree} from './json-tree.ts'
import {readDouble, readEnd, readModuleId, readString, readUnsigned, skipItems} from './module-items.ts'
import {SUGGESTION_BYTES_MAX, SUGGESTION_PAYLOAD_BYTES_MAX} from '../constants.ts'
import type {RdbInput} from './input.ts'
import type {Reading, ValueForm, ValueSink} from './value-sink.ts'

/** The versions of their encodings that kv writes. */
export const JSON_AS_TEXT = 3
export const BLOOM_VERSION = 4
export const SUGGESTIONS_WITH_PAYLOADS = 1
const SUGGESTIONS_WITH_COUNTS = 2
const JSON_AS_TREE = 0
const JSON_AS_TEXT_WITH_INDEX = 2
const JSON_AS_CBOR = 4
const JSON_VERSIONS = [JSON_AS_TREE, JSON_AS_TEXT_WITH_INDEX, JSON_AS_TEXT, JSON_AS_CBOR]

/** As `openValue`, for the type byte of modules. */
export function openModuleValue(input: RdbInput): ValueForm | string {
  const {name, version} = readModuleId(input)
  if (name === BLOOM_TYPE_NAME && version === BLOOM_VERSION) return {type: name, read: readFilter}
  if (name === JSON_TYPE_NAME && JSON_VERSIONS.includes(version))
    return {type: name, read: (_, sink) => readDocument(input, sink, version)}
  if (name === SUGGESTIONS_TYPE_NAME && version <= SUGGESTIONS_WITH_COUNTS)
    return {type: name, read: (_, sink) => readSuggestions(input, sink, version)}
  skipItems(input)
  if (MODULE_TYPES.has(name)) return `module type ${name} in encoding ${version}`
  return name === 'vectorset' ? 'vector set' : `module type ${name}`
}

function* readDocument(input: RdbInput, sink: ValueSink, version: number): Reading {
  const meter = new Meter()
  try {
    const {bytes} = yield* compact(yield* textOf(input, version, meter), meter)
    if (version === JSON_AS_TEXT_WITH_INDEX) skipItems(input)
    else readEnd(input)
    yield* sink.document(bytes)
  } catch (error) {
    if (error instanceof JsonLimitError) throw new RdbError('unsupported', error.message.replace(/^ERR /, ''))
    if (error instanceof JsonError) damaged(`a document is not JSON: ${error.message}`)
    throw error
  }
}

function* textOf(input: RdbInput, version: number, meter: Meter): Work<Buffer> {
  if (version === JSON_AS_TREE) return yield* textOfTree(input, meter)
  const bytes = readString(input).view()
  return version === JSON_AS_CBOR ? yield* textOfCbor(bytes, meter) : bytes
}

function* readFilter(input: RdbInput, sink: ValueSink): Reading {
  const next = (): number => readUnsigned(input)
  const [, count, options, expansion] = [next(), next(), next(), next()]
  if (count > HASHES_MAX) damaged(`a Bloom filter has ${count} layers`)
  const layers: BloomLayer[] = []
  while (layers.length < count) {
    const sizes = {
      capacity: next(),
      error: readDouble(input),
      hashes: next(),
      bitsPerItem: readDouble(input),
      bits: next(),
      log2: next(),
    }
    const bits = readString(input).view()
    yield* sink.filterBits(layers.length, bits)
    // Early filters whose bits are a power of two give only the exponent.
    layers.push({...sizes, bits: sizes.bits || 8 * bits.length, bytes: bits.length, items: next()})
  }
  readEnd(input)
  const problem = headProblem({options, expansion, layers})
  if (problem !== null) throw new RdbError('unsupported', `kv cannot hold a Bloom filter, because ${problem}`)
  sink.filterHead({options, expansion, layers})
}

/** Each string ends with a zero byte. */
function* readSuggestions(input: RdbInput, sink: ValueSink, version: number): Reading {
  const next = (): Buffer => Buffer.from(readString(input).view().subarray(0, -1))
  for (let left = readUnsigned(input); left > 0; left--) {
    const [text, score] = [next(), readDouble(input)]
    const payload = version >= SUGGESTIONS_WITH_PAYLOADS ? next() : Buffer.alloc(0)
    if (version >= SUGGESTIONS_WITH_COUNTS) readUnsigned(input)
    if (text.includes(0)) damaged('a suggestion has a zero byte')
    if (text.length > SUGGESTION_BYTES_MAX || payload.length > SUGGESTION_PAYLOAD_BYTES_MAX)
      throw new RdbError('unsupported', 'a suggestion or its payload is too long for kv')
    sink.suggestion(text, score, payload)
    yield 2
  }
  readEnd(input)
}
