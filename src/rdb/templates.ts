/**
 * Reads the hashes of Redis 8.10 that share their field names through a template. A file defines each template once,
 * before its hashes. A DUMP payload has the names before the values.
 */
import {KEY_BYTES_MAX} from '../constants.ts'
import * as rdb from './format.ts'
import {PackedReader} from './packed.ts'
import {Span} from './span.ts'
import {STEP_ELEMENTS, type Reading, type ValueForm, type ValueSink} from './value-sink.ts'
import type {RdbInput} from './input.ts'

const NAMES_IN_LISTPACK = 0
const NAMES_ONE_BY_ONE = 1

const [name, value] = [new Span(), new Span()]

function readNames(input: RdbInput): Buffer[] {
  const names: Buffer[] = []
  for (let left = input.count(); left > 0; left--) names.push(input.string(input.value, KEY_BYTES_MAX).copy())
  return names
}

export function readTemplate(input: RdbInput): void {
  input.templates.set(input.length(), readNames(input))
}

function ownNames(input: RdbInput): Buffer[] {
  const form = input.length()
  if (form === NAMES_ONE_BY_ONE) return readNames(input)
  if (form !== NAMES_IN_LISTPACK) rdb.damaged(`the names of a hash template have the form ${form}`)
  const names: Buffer[] = []
  for (const reader = new PackedReader('listpack', input.string(input.value)); !reader.isAtEnd;) {
    if (reader.next(name).len > KEY_BYTES_MAX) rdb.damaged('a name of a hash template is too long')
    names.push(name.copy())
  }
  return names
}

function namesOf(input: RdbInput, id: number): readonly Buffer[] {
  return input.templates.get(id) ?? rdb.damaged(`a hash uses the template ${id}, which is not defined`)
}

function* giveFields(sink: ValueSink, names: readonly Buffer[], nextValue: () => Span): Reading {
  for (const [i, bytes] of names.entries()) {
    name.point(bytes, 0, bytes.length)
    sink.field(name, nextValue(), Infinity)
    if (i % STEP_ELEMENTS === 0) yield Math.min(STEP_ELEMENTS, names.length)
  }
}

/** The listpack of values begins with the template's id. */
function* packedValues(input: RdbInput, sink: ValueSink, own: Buffer[] | null): Reading {
  const reader = new PackedReader('listpack', input.string(input.value))
  const next = (): Span =>
    reader.isAtEnd ? rdb.damaged('a hash has fewer values than its template') : reader.next(value)
  const id = Number(next().text())
  yield* giveFields(sink, own ?? namesOf(input, id), next)
  if (!reader.isAtEnd) rdb.damaged('a hash has more values than its template')
  value.room(0)
}

const plainValues = (input: RdbInput, sink: ValueSink, names: readonly Buffer[]): Reading =>
  giveFields(sink, names, () => input.string(input.value))
const form = (read: ValueForm['read']): ValueForm => ({type: 'hash', read})

export const TEMPLATE_FORMS: Readonly<Record<number, ValueForm>> = {
  [rdb.TYPE_TEMPLATE_LISTPACK]: form((input, sink) => packedValues(input, sink, ownNames(input))),
  [rdb.TYPE_TEMPLATE_LISTPACK_BY_ID]: form((input, sink) => packedValues(input, sink, null)),
  [rdb.TYPE_TEMPLATE]: form((input, sink) => plainValues(input, sink, ownNames(input))),
  [rdb.TYPE_TEMPLATE_BY_ID]: form((input, sink) => plainValues(input, sink, namesOf(input, input.length()))),
}
