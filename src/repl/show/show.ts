/**
 * Formats replies for a person. Hashes, members with scores, and streams become tables, and the rest looks as in
 * redis-cli. Text in any language is shown as text. Output that is too long for a screen is cut, with a note on how to
 * see all of it. It is pure.
 */
import type {ChalkInstance} from 'chalk'
import {doubleText, formatReply, isScored} from '../../cli/output/format-reply.ts'
import {renderTable, type Column} from '../../cli/output/table.ts'
import {counted, formatCount} from '../../tools/text/units.ts'
import {showJson} from './show-json.ts'
import {streamTables, type StreamTable} from './stream-tables.ts'
import {quoteBytes} from '../../resp/quote.ts'
import {isError, isList, isTagged, replyPairs, type Reply} from '../../client/protocol/reply.ts'
import {resultTable, syntaxPointer} from './show-search.ts'

/** The most bytes of one value that a screen shows. A file or a program gets all of it. */
const REPL_SHOWN_BYTES_MAX = 64 * 1024
/** The most items of a list or map that a screen shows. */
const REPL_SHOWN_ITEMS_MAX = 1_000

export interface Screen {
  readonly style: ChalkInstance
  /** Characters in a line. */
  readonly columns: number
}

/** Between the columns of a table. */
const GAP = 2
const FIELD_CHARS_MIN = 8
const CELL_LINES = 4
const CUT = '…'
const FIELDS: readonly Column[] = [{title: 'FIELD'}, {title: 'VALUE'}]
const SCORES: readonly Column[] = [{title: 'MEMBER'}, {title: 'SCORE', align: 'right'}]

/** Without a line end. `words`: the command that it answers. */
export function showReply(reply: Reply, {style, columns}: Screen, words: readonly string[] = []): string {
  if (isError(reply)) return style.red(`(error) ${reply.text}`) + syntaxPointer(words, reply.text)
  const cut = new Cut()
  const shown = cut.reply(reply)
  const rows = tableRows(shown)
  const titles = isTagged(shown) ? FIELDS : SCORES
  const text =
    showJson(words, shown, style) ??
    showResults(words, shown, {style, columns}) ??
    showStream(words, shown, {style, columns}) ??
    (rows ? showTable(titles, rows, style, columns) : formatReply(shown))
  return cut.notes.length === 0 ? text : `${text}\n${style.dim(cut.notes.join('\n'))}`
}

/** Undefined unless the reply has search results whose fields fit side by side. Long values are cut. */
export function showResults(words: readonly string[], reply: Reply, {style, columns}: Screen): string | undefined {
  const table = resultTable(words, reply)
  if (table === undefined || table.rows.length > REPL_SHOWN_ITEMS_MAX) return undefined
  const textOf = (cell: Reply): string => (isList(cell) ? cell.map(textOf).join(', ') : (cellOf(cell) ?? ''))
  const rows = table.rows.map((row) => new Map(row.map(([name, value]) => [textOf(name), textOf(value)])))
  const titles = [...new Set(rows.flatMap((row) => [...row.keys()]))]
  const chars = Math.floor(columns / Math.max(1, titles.length)) - GAP
  if (chars < FIELD_CHARS_MIN) return undefined
  const fitted = (text = ''): string =>
    text.length > CELL_LINES * chars ? text.slice(0, CELL_LINES * chars - 1) + CUT : text
  const cells = rows.map((row) => titles.map((title) => folded(fitted(row.get(title)), chars).join('\n')))
  const count = style.dim(
    table.cursor
      ? `more rows at the cursor ${table.cursor}`
      : `${formatCount(rows.length)} of ${formatCount(table.total)}`,
  )
  return titles.length === 0
    ? count
    : `${renderTable(
        titles.map((title) => ({title})),
        cells,
        style.bold,
      )}\n${count}`
}

/** The answer to a command about streams; undefined for any other, and for one that is too long to be laid out. */
export function showStream(words: readonly string[], reply: Reply, screen: Screen): string | undefined {
  const tables = streamTables(words, reply)
  if (tables.length === 0 || tables.some(({rows}) => rows.length > REPL_SHOWN_ITEMS_MAX)) return undefined
  return tables.map((table) => showStreamTable(table, screen)).join('\n\n')
}

function showStreamTable({heading, titles, rows}: StreamTable, {style, columns}: Screen): string {
  const idChars = Math.max(...rows.map(([id = null]) => cellOf(id)?.length ?? 0))
  const fieldsChars = Math.max(FIELD_CHARS_MIN, columns - idChars - GAP)
  const textOf = (cell: Reply): string =>
    isList(cell) ? folded(fieldsText(cell), fieldsChars).join('\n') : (cellOf(cell) ?? formatReply(cell))
  const cells = rows.map((row) => titles.map((_, i) => textOf(row[i] ?? null)))
  const table = renderTable(
    titles.map((title) => ({title})),
    cells,
    style.bold,
  )
  return heading.length === 0 ? table : `${style.cyan(heading.map(textOf).join(' '))}\n${table}`
}

/** `name=Ada city="New York"`. */
function fieldsText(fields: readonly Reply[]): string {
  const wordOf = (part: Reply): string =>
    Buffer.isBuffer(part) && /[\s="]/.test(part.toString()) ? quoteBytes(part) : (cellOf(part) ?? '')
  return replyPairs(fields)
    .map((pair) => pair.map(wordOf).join('='))
    .join(' ')
}

/** Truncates a reply that is too long, and notes what was left out. */
class Cut {
  readonly #notes = new Set<string>()

  get notes(): readonly string[] {
    return [...this.#notes]
  }

  reply(reply: Reply): Reply {
    if (Buffer.isBuffer(reply)) return this.#bytes(reply)
    if (isList(reply)) return this.#items(reply, 'item').map((item) => this.reply(item))
    if (!isTagged(reply)) return reply
    if (reply.kind === 'verbatim') return {...reply, data: this.#bytes(reply.data)}
    if (reply.kind === 'set') return {...reply, items: this.#items(reply.items, 'item').map((item) => this.reply(item))}
    if (reply.kind !== 'map') return reply
    const entries = this.#items(reply.entries, 'field')
    return {...reply, entries: entries.map(([key, value]) => [this.reply(key), this.reply(value)] as const)}
  }

  #bytes(bytes: Buffer): Buffer {
    if (bytes.length <= REPL_SHOWN_BYTES_MAX) return bytes
    this.#notes.add(`${CUT} ${counted(bytes.length, 'byte')} in all; \`exact COMMAND > FILE\` has them in a file.`)
    return bytes.subarray(0, REPL_SHOWN_BYTES_MAX)
  }

  #items<T>(items: readonly T[], noun: string): readonly T[] {
    if (items.length <= REPL_SHOWN_ITEMS_MAX) return items
    const more = items.length - REPL_SHOWN_ITEMS_MAX
    this.#notes.add(`${CUT} ${counted(more, noun)} more; add \`| less\` to see them all.`)
    return items.slice(0, REPL_SHOWN_ITEMS_MAX)
  }
}

/** Rows of a map whose values are plain, or of members with their scores; undefined for anything else. */
function tableRows(reply: Reply): readonly (readonly [string, string])[] | undefined {
  if (isList(reply) && reply.length > 0 && reply.every(isScored))
    return reply.map(([member, score]) => [plainText(member), doubleText(score.value)])
  if (!isTagged(reply) || reply.kind !== 'map' || reply.entries.length === 0) return undefined
  const rows: [string, string][] = []
  for (const [key, value] of reply.entries) {
    const [field, shown] = [cellOf(key), cellOf(value)]
    if (field === undefined || shown === undefined) return undefined
    rows.push([field, shown])
  }
  return rows
}

function cellOf(value: Reply): string | undefined {
  if (Buffer.isBuffer(value)) return plainText(value)
  if (value === null) return '(nil)'
  if (typeof value === 'string' || typeof value === 'number' || typeof value === 'bigint') return String(value)
  if (typeof value === 'boolean') return String(value)
  return isTagged(value) && value.kind === 'double' ? String(value.value) : undefined
}

/** The bytes as they are, if they are text that moves no cursor; else quoted. */
export function plainText(bytes: Buffer): string {
  const text = bytes.toString()
  const isPlain = text !== '' && !/\p{C}/u.test(text) && Buffer.from(text).equals(bytes)
  return isPlain ? text : quoteBytes(bytes)
}

function showTable(
  titles: readonly Column[],
  rows: readonly (readonly [string, string])[],
  style: ChalkInstance,
  columns: number,
): string {
  const widest = Math.max(...rows.map(([field]) => field.length), FIELD_CHARS_MIN)
  const fieldChars = Math.min(widest, Math.max(FIELD_CHARS_MIN, Math.floor(columns / 2) - GAP))
  const valueChars = Math.max(FIELD_CHARS_MIN, columns - fieldChars - GAP)
  const cells = rows.map(([field, value]) => [
    folded(field, fieldChars)
      .map((line) => style.cyan(line))
      .join('\n'),
    folded(value, valueChars).join('\n'),
  ])
  return renderTable(titles, cells, style.bold)
}

/** Wraps the text into lines of at most `chars` characters. */
function folded(text: string, chars: number): string[] {
  const lines: string[] = []
  let line = ''
  for (const letter of text) {
    if (line.length + letter.length > chars) {
      lines.push(line)
      line = ''
    }
    line += letter
  }
  return [...lines, line]
}

/** The note under a result that was summed over several nodes. */
export function nodesNote(count: number): string {
  return `(${formatCount(count)} ${count === 1 ? 'node' : 'nodes'})`
}
