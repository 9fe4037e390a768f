/**
 * Lays out the replies of FT.SEARCH and FT.AGGREGATE: results as the rows of a table, and the place of a syntax error.
 */
import {isList, isTagged, replyEntries, replyText, type Reply} from '../../client/protocol/reply.ts'

const SEARCHES = /^ft\.(search|aggregate|cursor)$/i
const CONTEXT_CHARS = 35

export interface ResultTable {
  readonly total: number
  /** 0 or absent: no more rows follow. */
  readonly cursor?: number
  /** For each result its id, score and fields, by their names. */
  readonly rows: readonly (readonly (readonly [Reply, Reply])[])[]
}

const entryOf = (map: Reply, name: string): Reply =>
  replyEntries(map)?.find(([key]) => replyText(key) === name)?.[1] ?? null

/** Undefined unless the reply has the results of a search, in RESP3. */
export function resultTable([command = '']: readonly string[], reply: Reply): ResultTable | undefined {
  if (isList(reply) && reply.length === 2) {
    const page = resultTable([command], reply[0]!)
    return page && {...page, cursor: Number(reply[1])}
  }
  const results = SEARCHES.test(command) && isTagged(reply) ? entryOf(reply, 'results') : null
  if (!isList(results)) return undefined
  const rows = results.map((result) => [
    ...Object.entries({
      KEY: entryOf(result, 'id'),
      SCORE: entryOf(result, 'score'),
      SORTKEY: entryOf(result, 'sortkey'),
    }).filter(([, value]) => value !== null),
    ...(replyEntries(entryOf(result, 'extra_attributes')) ?? []),
  ])
  return {total: Number(entryOf(reply, 'total_results')), rows}
}

/** The query, and a caret under the place that the error names. Empty for any other error. */
export function syntaxPointer([command = '', , query = '', ...rest]: readonly string[], error: string): string {
  const [, offset, near = ''] = /^Syntax error at offset (\d+) near (the end|[^\s:]*)/.exec(error) ?? []
  if (!SEARCHES.test(command) || offset === undefined) return ''
  const expressions = rest.filter((_, i) => /^(apply|filter)$/i.test(rest[i - 1] ?? ''))
  for (const bytes of [query, ...expressions].map((text) => Buffer.from(text))) {
    const shown = (from: number, to?: number): string => bytes.toString('utf8', from, to).replace(/\p{C}/gu, ' ')
    const [before, after] = [shown(0, Number(offset)).slice(-CONTEXT_CHARS), shown(Number(offset))]
    const isThere = near === 'the end' ? bytes.length === Number(offset) : after.trimStart().startsWith(near)
    if (isThere) return `\n  ${before}${after.slice(0, CONTEXT_CHARS)}\n  ${' '.repeat(before.length)}^`
  }
  return ''
}
