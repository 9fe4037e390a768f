/**
 * Writes a JSON document to another server, and compares it there. The commands are `DEL key`, `JSON.SET key $ text`,
 * `PEXPIREAT key ms`.
 */
import {JSON_TYPE_NAME} from '../../../../base/modules.ts'
import {Meter, finish} from '../../../../json/meter.ts'
import {compact} from '../../../../json/text/compact.ts'
import {digestOfDocument} from '../../../../json/text/digest.ts'
import {HEAD_BYTES, PIECE_BYTES} from '../../../../json/text/pieces.ts'
import {Change} from '../../../../record/change.ts'
import {NO_EXPIRY} from '../../../../record/layout.ts'
import type {Compared, Dialogue, ForeignServer, ForeignType, OwnKey, Written} from '../foreign.ts'
import type {KeyType} from '../type.ts'

export class ForeignJson implements ForeignType {
  readonly countedAs = 'documents'
  readonly #type: KeyType

  constructor(type: KeyType) {
    this.#type = type
  }

  *write({key, node, expireAt}: OwnKey, _server: ForeignServer, isFresh: boolean): Dialogue<Written> {
    const text = this.#textOf(node)
    if (!isFresh) {
      // Probe first: a server without JSON rejects this read, before the DEL can delete its key.
      yield ['JSON.MGET', key, '$[0:0]']
      yield ['DEL', key]
    }
    yield ['JSON.SET', key, '$', text]
    if (expireAt !== NO_EXPIRY) yield ['PEXPIREAT', key, expireAt]
    return {isWritten: true, bytes: key.length + text.length, fields: 0, expiredFields: 0, leftOut: []}
  }

  *compare({key, node}: OwnKey): Dialogue<Compared> {
    const found = String(yield ['TYPE', key]) === JSON_TYPE_NAME ? yield ['JSON.GET', key] : null
    if (!Buffer.isBuffer(found)) return {difference: 'it is not a JSON document', isThere: true}
    const text = this.#textOf(node)
    const isSame = found.equals(text) || digestOf(found) === digestOf(text)
    return {difference: isSame ? undefined : 'it is another document', isThere: true}
  }

  weight(node: number): number {
    return PIECE_BYTES * this.#type.parts!.count(node)
  }

  #textOf(node: number): Buffer {
    const texts: Buffer[] = []
    this.#type.each(node, new Change(), ({value, valueOff, valueLen}) => {
      texts.push(value.subarray(valueOff + HEAD_BYTES, valueOff + valueLen))
    })
    return Buffer.concat(texts)
  }
}

function digestOf(text: Buffer): number {
  const meter = new Meter()
  return finish(digestOfDocument(finish(compact(text, meter)).bytes, meter))
}
