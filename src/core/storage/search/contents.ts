/** Gives search the values of hashes and JSON documents, in place or as a copy. */
import {latin1, writeLatin1} from '../../../base/latin1.ts'
import {SEARCH_RESULT_BYTES_MAX} from '../../../constants.ts'
import {JsonText} from '../../../json/text/json-text.ts'
import {JsonError} from '../../../json/tokens.ts'
import {Change} from '../../../record/change.ts'
import {SearchError} from '../../../search/arguments.ts'
import {checkResultBytes, type Content, type HashContent} from '../../../search/document/content.ts'
import {sizeOfValue} from '../../../search/value.ts'
import {TYPE_HASH, typeOf} from '../keyspace/node.ts'
import type {Meter} from '../../../json/meter.ts'
import type {Keyspace} from '../keyspace/keyspace.ts'
import type {HashStore} from '../types/hash/hash-store.ts'

/** A whole hash is read without a yield. */
const PAIRS_MAX = 50_000

const part = new Change()
let nameBytes = Buffer.allocUnsafeSlow(256)

export class StoredHash implements HashContent {
  /** When the first of the fields that were read expires. */
  changesAt = Infinity
  readonly #hashes: HashStore
  readonly #node: number
  readonly #now: number

  constructor({types}: Keyspace, node: number, now: number) {
    this.#hashes = types.hashes
    this.#node = node
    this.#now = now
  }

  field(name: string): string | null {
    const hashes = this.#hashes
    if (!hashes.get(this.#node, bytesOfName(name), 0, name.length) || hashes.expireAt <= this.#now) return null
    this.changesAt = Math.min(this.changesAt, hashes.expireAt)
    checkResultBytes(hashes.length)
    return latin1(hashes.bytes, hashes.offset, hashes.length)
  }

  pairs(bytesMax = SEARCH_RESULT_BYTES_MAX): string[] {
    const pairs: string[] = []
    let bytes = 0
    const tooLarge = (): SearchError =>
      new SearchError('A hash is too large to be returned whole: name its fields with RETURN or LOAD')
    if (this.#hashes.count(this.#node) > PAIRS_MAX) throw tooLarge()
    this.#hashes.each(this.#node, part, ({part: name, partOff, partLen, value, valueOff, valueLen, at}) => {
      if ((bytes += partLen + valueLen) > bytesMax) throw tooLarge()
      if (at > this.#now) pairs.push(latin1(name, partOff, partLen), latin1(value, valueOff, valueLen))
    })
    part.letGo()
    return pairs
  }
}

/** The name is at the start of the result, until the next call. */
export function bytesOfName(name: string): Buffer {
  if (name.length > nameBytes.length) nameBytes = Buffer.allocUnsafeSlow(2 * name.length)
  writeLatin1(nameBytes, 0, name)
  return nameBytes
}

export function contentOf(keyspace: Keyspace, node: number, now: number, meter: Meter): StoredHash | JsonText {
  if (typeOf(keyspace.memory, node) === TYPE_HASH) return new StoredHash(keyspace, node, now)
  const {documents} = keyspace.types
  return new JsonText(documents.indexOf(node), (label) => documents.piece(node, label), meter)
}

/** Null if the value is larger than `bytesMax`. */
export function copyContent(
  content: StoredHash | JsonText,
  bytesMax: number,
): {content: Content; bytes: number} | null {
  try {
    return content instanceof JsonText ? copyDocument(content, bytesMax) : copyHash(content.pairs(bytesMax))
  } catch (error) {
    if (error instanceof SearchError || error instanceof JsonError) return null
    throw error
  }
}

function copyDocument(text: JsonText, bytesMax: number): ReturnType<typeof copyContent> {
  const bytes = text.distance(0, text.root.end)
  return bytes > bytesMax ? null : {bytes, content: text.detached()}
}

function copyHash(pairs: string[]): ReturnType<typeof copyContent> {
  const field = (name: string): string | null => pairs.find((_, i) => i % 2 === 1 && pairs[i - 1] === name) ?? null
  return {bytes: sizeOfValue(pairs), content: {field, pairs: () => pairs}}
}
