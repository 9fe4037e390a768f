/** Prints a reply in the form that its destination needs: for a screen, as JSON, or as raw bytes. */
import {isUtf8} from 'node:buffer'
import type {ChalkInstance} from 'chalk'
import {formatAddress} from '../../base/address.ts'
import {failureJson, toFailure} from '../../cli/framework/error-report.ts'
import {jsonReply, rawReply} from '../../cli/output/format-reply.ts'
import {isError} from '../../client/protocol/reply.ts'
import {KvError} from '../../errors.ts'
import {showReply} from './show.ts'
import type {RoutedReply} from '../../client/routing/router.ts'
import type {Output} from '../output.ts'

const COLUMNS_DEFAULT = 80
const EXACT_NOTE = 'A newline was added after these bytes; `exact` before the command leaves it out.'

/** The settings of the whole console. */
export interface Printer {
  readonly style: ChalkInstance
  readonly errorStyle: ChalkInstance
  /** True if a user at a terminal can answer prompts. */
  readonly isInteractive: boolean
  readonly isJson: boolean
}

/** The settings of one line. */
export interface Printing {
  readonly out: Output
  /** True under --json, and when the output is piped to jq. */
  readonly isJson: boolean
  /** Add no newline after the bytes. */
  readonly isExact?: boolean
}

/** `words`: the command that it answers. Resolves to false for an error reply. */
export async function printReply(
  printer: Printer,
  {out, isJson, isExact}: Printing,
  answer: RoutedReply,
  words: readonly string[] = [],
): Promise<boolean> {
  const {style, errorStyle, isInteractive} = printer
  const {reply} = answer
  if (isJson) await out.write(`${jsonText(answer, printer.isJson)}\n`)
  else if (out.isScreen && !isExact)
    await out.write(`${showReply(reply, {style, columns: process.stdout.columns || COLUMNS_DEFAULT}, words)}\n`)
  else if (isError(reply)) complain(printer, reply.text)
  else if (isExact) await out.write(rawReply(reply))
  else {
    await out.write(Buffer.concat([rawReply(reply), Buffer.from('\n')]))
    if (isInteractive && Buffer.isBuffer(reply) && !isUtf8(reply))
      process.stderr.write(`${errorStyle.dim(EXACT_NOTE)}\n`)
  }
  return !isError(reply)
}

export function complain({errorStyle}: Printer, text: string): void {
  process.stderr.write(`${errorStyle.red('kv:')} ${text}\n`)
}

/** Under --json the reply comes with its node. jq gets the bare value, and a value that is itself JSON unchanged. */
function jsonText({reply, from}: RoutedReply, withNode: boolean): string {
  if (isError(reply)) return JSON.stringify(errorJson(reply.text))
  if (withNode) return JSON.stringify({reply: jsonReply(reply), node: formatAddress(from)})
  return Buffer.isBuffer(reply) && isDocument(reply) ? reply.toString() : JSON.stringify(jsonReply(reply))
}

function errorJson(text: string): object {
  return failureJson(toFailure(new KvError('E_REPLY', text), {commandId: undefined}))
}

/** An object or a list. A number alone stays text: jq would round a long one. */
function isDocument(bytes: Buffer): boolean {
  const text = bytes.toString()
  if (!isUtf8(bytes) || !/^\s*[[{]/.test(text)) return false
  try {
    JSON.parse(text)
    return true
  } catch {
    return false
  }
}
