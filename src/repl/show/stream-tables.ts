/**
 * Replies about streams as tables. They are lists of lists, so the command says what they mean; RESP2 and RESP3 give
 * the same tables. Pure.
 */
import {isList, isTagged, replyEntries, replyText, type Reply} from '../../client/protocol/reply.ts'

export interface StreamTable {
  /** The words above the table. */
  readonly heading: readonly Reply[]
  readonly titles: readonly string[]
  /** A cell that is a list has the fields and values of an entry. */
  readonly rows: readonly (readonly Reply[])[]
}

type Heading = StreamTable['heading']

const ENTRIES = ['ID', 'FIELDS']
const FACTS = ['FIELD', 'VALUE']

/** Returns no tables if the reply is better shown in the ordinary format. */
export function streamTables(words: readonly string[], reply: Reply): StreamTable[] {
  const [name, verb] = words.slice(0, 2).map((word) => word.toUpperCase())
  const items = listOf(reply)
  switch (name) {
    case 'XRANGE':
    case 'XREVRANGE':
    case 'XCLAIM':
      return entryTable([], reply)
    case 'XREAD':
    case 'XREADGROUP': {
      const streams = isTagged(reply) ? (replyEntries(reply) ?? []) : items.map(listOf)
      return streams.flatMap(([key = null, entries]) => entryTable([key], entries))
    }
    case 'XAUTOCLAIM':
      return [
        ...entryTable([], items[1]),
        ...table([], ['DELETED'], items[2]),
        ...table([], ['NEXT'], items.slice(0, 1)),
      ]
    case 'XPENDING':
      if (typeof items[0] !== 'number') return table([], ['ID', 'CONSUMER', 'IDLE MS', 'DELIVERIES'], reply)
      return [
        ...table([], ['PENDING', 'FIRST', 'LAST'], [items.slice(0, 3)]),
        ...table([], ['CONSUMER', 'PENDING'], items[3]),
      ]
    case 'XINFO':
      if (verb === 'STREAM') return factTables([], reply)
      return verb === 'GROUPS' || verb === 'CONSUMERS' ? recordTable(items) : []
    default:
      return []
  }
}

/** With JUSTID there are ids alone. */
function entryTable(heading: Heading, entries: Reply | undefined): StreamTable[] {
  return table(heading, listOf(entries).every(isList) ? ENTRIES : ['ID'], entries)
}

/** Maps with the same names, one a row. */
function recordTable(records: readonly Reply[]): StreamTable[] {
  const pairs = records.map((record) => replyEntries(record) ?? [])
  const titles = (pairs[0] ?? []).map(([name]) => (replyText(name) ?? '').toUpperCase())
  return table(
    [],
    titles,
    pairs.map((record) => record.map(([, value]) => value)),
  )
}

/** For a stream, a group or a consumer: a table of its plain fields, then one for each of its lists. */
function factTables(heading: Heading, record: Reply): StreamTable[] {
  const pairs = replyEntries(record) ?? []
  const lists = pairs.flatMap(([name, value]) =>
    isList(value) ? listTables(heading, replyText(name) ?? '', value) : [],
  )
  return [
    ...table(
      heading,
      FACTS,
      pairs.filter(([, value]) => !isList(value)),
    ),
    ...lists,
  ]
}

function listTables(owner: Heading, name: string, items: readonly Reply[]): StreamTable[] {
  const heading = [...owner, name]
  if (name === 'groups' || name === 'consumers') {
    return items.flatMap((item) =>
      factTables([...owner, name.slice(0, -1), replyEntries(item)?.[0]?.[1] ?? null], item),
    )
  }
  if (name !== 'pending') return entryTable(heading, name === 'entries' ? items : [items])
  // A consumer's own pending list has no CONSUMER column.
  return table(
    heading,
    ['ID', ...(listOf(items[0]).length > 3 ? ['CONSUMER'] : []), 'DELIVERED AT', 'DELIVERIES'],
    items,
  )
}

/** None if it would have no rows. */
function table(heading: Heading, titles: readonly string[], items: Reply | undefined): StreamTable[] {
  const rows = listOf(items).map((item) => (isList(item) ? item : [item]))
  return rows.length === 0 ? [] : [{heading, titles, rows}]
}

function listOf(reply: Reply | undefined): readonly Reply[] {
  return reply !== undefined && isList(reply) ? reply : []
}
