/** Builds a bulk string of JSON text in steps. Its length is known only at the end, so it is kept in chunks. */
import {ByteSink, type TextSink} from '../../../json/byte-sink.ts'
import {Indenter, type Layout} from '../../../json/text/indent.ts'
import {SEPARATOR} from '../../../json/edit/edits.ts'
import type {JsonNode, JsonText} from '../../../json/text/json-text.ts'
import type {Steps} from '../../execution/running/generator-job.ts'
import type {JsonCall} from './json-call.ts'

const CHUNK_BYTES = 48 * 1024
const INDENTED_BYTES_PER_COST = 64
const CRLF = Buffer.from('\r\n')

export class TextReply implements TextSink {
  readonly #call: JsonCall
  readonly #indenter: Indenter | null
  readonly #chunks: Buffer[] = []
  readonly #sink = new ByteSink()
  #chunkBytes = 0

  constructor(call: JsonCall, layout: Layout | null = null) {
    this.#call = call
    this.#indenter = layout && new Indenter(layout)
  }

  add(bytes: Buffer, from = 0, to = bytes.length): void {
    const sink = this.#sink
    const before = sink.length
    if (this.#indenter === null) sink.add(bytes, from, to)
    else {
      this.#indenter.write(sink, bytes, from, to)
      this.#call.meter.spend((sink.length - before) / INDENTED_BYTES_PER_COST)
    }
    if (sink.length < CHUNK_BYTES) return
    this.#call.checkReply((this.#chunkBytes += sink.length))
    this.#chunks.push(Buffer.from(sink.view()))
    sink.length = 0
  }

  addText(text: string): void {
    this.add(Buffer.from(text))
  }

  /** Adds the values as an array, or for a legacy path only the first. */
  *addValues(text: JsonText, nodes: readonly JsonNode[], isLegacy: boolean): Steps {
    if (isLegacy) return yield* text.copy(nodes[0]!.start, nodes[0]!.end, this)
    this.addText('[')
    for (let i = 0; i < nodes.length; i++) {
      if (i > 0) this.add(SEPARATOR)
      yield* text.copy(nodes[i]!.start, nodes[i]!.end, this)
    }
    this.addText(']')
  }

  send(): void {
    sendBulk(this.#call, [...this.#chunks, this.#sink.view()])
  }
}

/** Replies with one bulk string. Long chunks become part of the reply without a copy. */
export function sendBulk({job, out}: JsonCall, chunks: readonly Buffer[]): void {
  if (chunks.length === 1 && chunks[0]!.length < CHUNK_BYTES) return out.bulkBuffer(chunks[0]!)
  out.raw(Buffer.from(`$${chunks.reduce((sum, {length}) => sum + length, 0)}\r\n`))
  for (const chunk of chunks) if (chunk.length > 0) job.long.add(chunk)
  out.raw(CRLF)
}

/** Replies with the text of the values. */
export function* sendValues(call: JsonCall, text: JsonText, nodes: readonly JsonNode[], isLegacy: boolean): Steps {
  const reply = new TextReply(call)
  yield* reply.addValues(text, nodes, isLegacy)
  reply.send()
}
