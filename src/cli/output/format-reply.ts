/**
 * Formats replies as redis-cli does, for users and scripts that know it: with types and indexes for a terminal, as raw
 * bytes for a pipe, and as plain values for JSON.
 */
import {isList, isTagged, replyPairs, replyText, type DoubleReply, type Reply} from '../../client/protocol/reply.ts'
import {quoteBytes} from '../../resp/quote.ts'

/** For a terminal: `(integer) 3`, `"quoted"`, numbered and indented elements. Without a line end. */
export function formatReply(reply: Reply, indent = ''): string {
  if (reply === null) return '(nil)'
  if (reply === true) return '(true)'
  if (reply === false) return '(false)'
  if (typeof reply === 'string') return reply
  if (typeof reply === 'number' || typeof reply === 'bigint') return `(integer) ${reply}`
  if (Buffer.isBuffer(reply)) return quoteBytes(reply)
  if (isScored(reply)) return `${quoteBytes(reply[0])} => ${doubleText(reply[1].value)}`
  if (!isTagged(reply)) return formatItems(reply, ')', 'array', indent)
  switch (reply.kind) {
    case 'error':
      return `(error) ${reply.text}`
    case 'double':
      return `(double) ${doubleText(reply.value)}`
    case 'bigNumber':
      return `(big number) ${reply.value}`
    case 'verbatim':
      return reply.data.toString()
    case 'set':
      return formatItems(reply.items, '~', 'set', indent)
    case 'map':
      return formatEntries(reply.entries, indent)
  }
}

/** A member of a sorted set, and its score. */
export function isScored(reply: Reply): reply is readonly [Buffer, DoubleReply] {
  if (!isList(reply) || reply.length !== 2) return false
  const [member, score] = reply
  return Buffer.isBuffer(member) && isTagged(score!) && score.kind === 'double'
}

/**
 * The number of words before the options, for commands that take WITHSCORES. Commands with a key count add their keys.
 */
const WORDS_BEFORE_OPTIONS: ReadonlyMap<string, number> = new Map([
  ...['ZRANGE', 'ZREVRANGE', 'ZRANGEBYSCORE', 'ZREVRANGEBYSCORE'].map((name) => [name, 4] as const),
  ...['ZUNION', 'ZINTER', 'ZDIFF'].map((name) => [name, 2] as const),
  ['ZRANDMEMBER', 3],
])

/** Converts a reply to its RESP3 form, which pairs each member with its score where RESP2 has one flat list. */
export function pairedScores(words: readonly string[], reply: Reply): Reply {
  if (!isList(reply)) return reply
  const name = words[0]!.toUpperCase()
  if (/^ZPOP(MIN|MAX)$/.test(name)) return words.length === 2 ? scoredPair(reply) : scoredPairs(reply)
  if (/^B?ZMPOP$/.test(name)) return reply.map((item, i) => (i === 1 && isList(item) ? scoredPairs(item) : item))
  if (/^BZPOP(MIN|MAX)$/.test(name)) return [...reply.slice(0, 1), ...scoredPair(reply.slice(1))]
  const before = WORDS_BEFORE_OPTIONS.get(name)
  if (before === undefined) return reply
  const options = words.slice(before === 2 ? before + Number(words[1]) : before)
  return options.some((word) => word.toUpperCase() === 'WITHSCORES') ? scoredPairs(reply) : reply
}

function scoredPairs(items: readonly Reply[]): readonly Reply[] {
  const pairs = items.length > 0 && isList(items[0]!) ? items : replyPairs(items)
  return pairs.map((pair) => (isList(pair) ? scoredPair(pair) : pair))
}

function scoredPair([member, score, ...rest]: readonly Reply[]): readonly Reply[] {
  const text = Buffer.isBuffer(score) ? replyText(score)! : undefined
  if (member === undefined || text === undefined) return [member, score, ...rest].filter((item) => item !== undefined)
  return [member, {kind: 'double', value: Number(text.replace(/^(-?)inf$/, '$1Infinity'))}]
}

function formatItems(items: readonly Reply[], mark: string, name: string, indent: string): string {
  if (items.length === 0) return `(empty ${name})`
  const width = String(items.length).length
  return items
    .map((item, index) => numbered(index, width, mark, indent, (inner) => formatReply(item, inner)))
    .join('\n')
}

function formatEntries(entries: readonly (readonly [Reply, Reply])[], indent: string): string {
  if (entries.length === 0) return '(empty hash)'
  const width = String(entries.length).length
  return entries
    .map(([key, value], index) =>
      numbered(index, width, '#', indent, (inner) => {
        const name = formatReply(key, inner)
        return `${name} => ${formatReply(value, inner)}`
      }),
    )
    .join('\n')
}

/** Formats one element after its number. All but the first are indented to line up with the first. */
function numbered(
  index: number,
  width: number,
  mark: string,
  indent: string,
  format: (inner: string) => string,
): string {
  const head = `${String(index + 1).padStart(width)}${mark} `
  const inner = indent + ' '.repeat(head.length)
  return `${index === 0 ? '' : indent}${head}${format(inner)}`
}

/** For a pipe: values only, one a line, bytes untouched; null is an empty line. Without the last line end. */
export function rawReply(reply: Reply): Buffer {
  if (Buffer.isBuffer(reply)) return reply
  if (reply === null) return Buffer.alloc(0)
  if (isList(reply)) return joinLines(reply.map(rawReply))
  if (!isTagged(reply)) return Buffer.from(String(reply))
  switch (reply.kind) {
    case 'error':
      return Buffer.from(reply.text)
    case 'double':
      return Buffer.from(doubleText(reply.value))
    case 'bigNumber':
      return Buffer.from(String(reply.value))
    case 'verbatim':
      return reply.data
    case 'set':
      return joinLines(reply.items.map(rawReply))
    case 'map':
      return joinLines(reply.entries.flat().map(rawReply))
  }
}

function joinLines(lines: readonly Buffer[]): Buffer {
  return Buffer.concat(lines.flatMap((line, index) => (index === 0 ? [line] : [Buffer.from('\n'), line])))
}

/**
 * For `--json`. Strings that are UTF-8 become strings, other bytes `{"base64": "..."}`; integers past 2^53 and doubles
 * that JSON has no number for become strings; a map becomes an object if all its keys are strings, else a list of
 * pairs.
 */
export function jsonReply(reply: Reply): unknown {
  if (reply === null || typeof reply === 'boolean' || typeof reply === 'number' || typeof reply === 'string')
    return reply
  if (typeof reply === 'bigint') return String(reply)
  if (Buffer.isBuffer(reply)) return jsonBytes(reply)
  if (!isTagged(reply)) return reply.map(jsonReply)
  switch (reply.kind) {
    case 'error':
      return {error: reply.text}
    case 'double':
      return Number.isFinite(reply.value) ? reply.value : doubleText(reply.value)
    case 'bigNumber':
      return String(reply.value)
    case 'verbatim':
      return jsonBytes(reply.data)
    case 'set':
      return reply.items.map(jsonReply)
    case 'map':
      return jsonEntries(reply.entries.map(([key, value]) => [jsonReply(key), jsonReply(value)]))
  }
}

function jsonEntries(pairs: readonly [unknown, unknown][]): unknown {
  const hasStringKeys = pairs.every(([key]) => typeof key === 'string')
  return hasStringKeys ? Object.fromEntries(pairs as [string, unknown][]) : pairs
}

function jsonBytes(bytes: Buffer): unknown {
  const text = bytes.toString()
  // Decoding replaces invalid UTF-8, so the round trip then gives different bytes.
  return Buffer.from(text).equals(bytes) ? text : {base64: bytes.toString('base64')}
}

/** As the node writes it: `inf`, `2.5`. */
export function doubleText(value: number): string {
  if (Number.isNaN(value)) return 'nan'
  if (Number.isFinite(value)) return String(value)
  return value > 0 ? 'inf' : '-inf'
}
