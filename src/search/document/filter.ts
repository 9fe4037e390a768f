/** FILTER in FT.CREATE: an expression that decides which keys belong to the index. */
import {Meter} from '../../json/meter.ts'
import {compileExpression, type Expression} from '../aggregate/expression.ts'
import {SearchError, excerpt} from '../arguments.ts'
import {isTruthy, toNumber, type Value} from '../value.ts'
import type {DocumentFilter, Locator, Schema} from '../schema/schema.ts'

type Read = (key: string, load: (locator: Locator) => Value) => Value

/** The values are read without a yield. */
const PROPERTIES_MAX = 16

/** Throws a SearchError. */
export function compileFilter(text: string, schema: Pick<Schema, 'byName' | 'keyType'>): DocumentFilter {
  const names: string[] = []
  const own = new Meter()
  const slotOf = (name: string): number => (names.includes(name) ? names.indexOf(name) : names.push(name) - 1)
  const expression = compileExpression(text, {params: new Map(), meter: own, slotOf, needsValues: true})
  if (names.length > PROPERTIES_MAX) throw new SearchError(`FILTER may use at most ${PROPERTIES_MAX} properties`)
  const reads = names.map((name) => readerOf(name, schema))
  return {
    text,
    accepts(key, load, meter) {
      const row = reads.map((read) => read(key, load))
      const isAccepted = holds(expression, row)
      meter.spend(reads.length + own.take())
      return isAccepted
    },
  }
}

/** As in Redis, a document is left out if it lacks a property or has one of the wrong type. */
function holds(expression: Expression, row: readonly Value[]): boolean {
  try {
    return isTruthy(expression(row))
  } catch (error) {
    if (error instanceof SearchError) return false
    throw error
  }
}

function readerOf(name: string, {byName, keyType}: Pick<Schema, 'byName' | 'keyType'>): Read {
  if (name === '__key') return (key) => key
  const field = byName.get(name)
  if (field === undefined && keyType === 'JSON')
    throw new SearchError(`Property \`${excerpt(name)}\` of FILTER is not in the schema`)
  return (_, load) => {
    const value = load(field ?? {identifier: name, path: null})
    return field?.type === 'NUMERIC' ? (toNumber(value) ?? value) : value
  }
}
