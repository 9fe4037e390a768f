/** Reads a document as RedisJSON 1 stored it: each value is its kind, followed by its content. */
import {TextBuilder} from '../json/text/text-builder.ts'
import {COLON} from '../json/tokens.ts'
import {damaged} from './format.ts'
import {readDouble, readSigned, readString, readUnsigned} from './module-items.ts'
import type {Meter, Work} from '../json/meter.ts'
import type {RdbInput} from './input.ts'

const [NULL, STRING, DOUBLE, INTEGER, BOOLEAN, OBJECT, ARRAY, MEMBER] = [1, 2, 4, 8, 16, 32, 64, 128]

export function* textOfTree(input: RdbInput, meter: Meter): Work<Buffer> {
  const builder = new TextBuilder(meter)
  yield* value(input, builder)
  return builder.out.view()
}

function* value(input: RdbInput, builder: TextBuilder): Work {
  const kind = readUnsigned(input)
  if (kind === NULL) builder.out.addLatin1('null')
  else if (kind === STRING) yield* builder.string(readString(input).view())
  else if (kind === DOUBLE) builder.number(readDouble(input))
  else if (kind === INTEGER) builder.number(readSigned(input))
  else if (kind === BOOLEAN) builder.out.addLatin1(String(readString(input).text() === '1'))
  else if (kind === OBJECT) yield* builder.container('object', readUnsigned(input), () => member(input, builder))
  else if (kind === ARRAY) yield* builder.container('array', readUnsigned(input), () => value(input, builder))
  else damaged(`a JSON value has the kind ${kind}`)
}

function* member(input: RdbInput, builder: TextBuilder): Work {
  if (readUnsigned(input) !== MEMBER) damaged('a member of a JSON object has no name')
  yield* builder.string(readString(input).view())
  builder.out.addByte(COLON)
  yield* value(input, builder)
}
