/** Shows the documents in a reply indented and coloured. It works on their text, so numbers keep all their digits. */
import {isList, type Reply} from '../../client/protocol/reply.ts'
import {ByteSink} from '../../json/byte-sink.ts'
import {Indenter} from '../../json/text/indent.ts'
import type {ChalkInstance} from 'chalk'

const GIVES_JSON = /^json\.(get|mget|arrpop)$/i
const LAYOUT = {indent: Buffer.from('  '), newline: Buffer.from('\n'), space: Buffer.from(' ')}
const LAYOUT_OPTION = /^(indent|newline|space)$/i
/** A string may be cut off at the end of a long document. */
const TOKEN = /("(?:[^"\\]|\\.)*"?)(:)?|(-?\d[\d.e+-]*)|true|false|null/g
/** Characters that would move the cursor or change the writing direction. */
const UNSAFE = /(?![\n\t])[\p{Cc}\u2028-\u202e\u2066-\u2069]/gu

/** Undefined unless the reply is to a command that gives JSON. */
export function showJson(words: readonly string[], reply: Reply, style: ChalkInstance): string | undefined {
  if (!GIVES_JSON.test(words[0] ?? '')) return undefined
  if (Buffer.isBuffer(reply))
    return coloured(words.slice(2).some((word) => LAYOUT_OPTION.test(word)) ? reply : indented(reply), style)
  if (!isList(reply) || reply.length === 0) return undefined
  const lines = reply.map((item, i) => {
    const head = `${String(i + 1).padStart(String(reply.length).length)}) `
    const text = Buffer.isBuffer(item) ? coloured(indented(item), style) : '(nil)'
    return head + text.replaceAll('\n', `\n${' '.repeat(head.length)}`)
  })
  return lines.join('\n')
}

function indented(compact: Buffer): Buffer {
  const out = new ByteSink()
  new Indenter(LAYOUT).write(out, compact, 0, compact.length)
  return out.view()
}

function coloured(bytes: Buffer, style: ChalkInstance): string {
  const text = bytes.toString().replace(UNSAFE, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`)
  return text.replace(TOKEN, (token, string?: string, colon?: string, number?: string) => {
    if (string === undefined) return (number === undefined ? style.magenta : style.yellow)(token)
    return colon === undefined ? style.green(string) : style.cyan(string) + colon
  })
}
