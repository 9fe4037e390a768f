/** The console without a person: lines from standard input, one after the other, until the first that fails. */
import {isUtf8} from 'node:buffer'
import {utf8Chunks} from '../disk/text-file.ts'
import {KvError} from '../errors.ts'
import {parseLine} from '../cli/input/command-line.ts'
import type {Outcome} from './console.ts'

const LINE_FEED = 0x0a
const RETURN = 0x0d
const BYTE_HINT = 'Save it as UTF-8. Where you mean a byte, write an escape such as "\\xfc".'

export interface ScriptOptions {
  readonly input: AsyncIterable<Buffer>
  /** Continue after a line that fails. */
  readonly keepsGoing: boolean
  /** Never rejects. */
  readonly run: (text: string) => Promise<Outcome>
  /** Reports why a line is not run. */
  readonly refuse: (error: KvError) => void
  /** The input ended within a line. */
  readonly unfinished: (text: string) => Promise<unknown>
  /** After the error of a command: the number of its first line. */
  readonly failed: (line: number) => void
}

/** Resolves to true if all went well. Errors: E_USAGE if the input is UTF-16 that cannot be decoded. */
export async function runScript(options: ScriptOptions): Promise<boolean> {
  const {input, keepsGoing, run, refuse, unfinished, failed} = options
  let typed = ''
  let invalid: KvError | undefined
  let isGood = true
  let [line, firstLine] = [0, 0]
  for await (const bytes of linesOf(input)) {
    line++
    if (typed === '') firstLine = line
    if (!isUtf8(bytes)) invalid ??= scriptError(`is not UTF-8 in line ${line}`, BYTE_HINT)
    const text = line === 1 ? bytes.toString().replace(/^\ufeff/, '') : bytes.toString()
    typed = typed === '' ? text : `${typed}\n${text}`
    const {kind} = parseLine(typed)
    if (kind === 'unfinished') continue
    const [whole, wrong] = [typed, invalid]
    typed = ''
    invalid = undefined
    if (wrong && kind !== 'nothing') refuse(wrong)
    const outcome = wrong && kind !== 'nothing' ? 'failed' : await run(whole)
    if (outcome === 'leave') return isGood
    if (outcome === 'failed') isGood = false
    if (outcome === 'failed' && !wrong) failed(firstLine)
    if (!isGood && !keepsGoing) return false
  }
  if (typed === '') return isGood
  await unfinished(typed)
  failed(firstLine)
  return false
}

/**
 * Yields lines without their ends as soon as they arrive, because the writer of the pipe may wait for the answers. A
 * line ends with LF, CR LF, or CR alone.
 */
async function* linesOf(input: AsyncIterable<Buffer>): AsyncGenerator<Buffer, void, void> {
  let begun: Buffer[] = []
  for await (const bytes of utf8Chunks(input, scriptError)) {
    let from = 0
    for (let end = bytes.indexOf(LINE_FEED); end >= 0; end = bytes.indexOf(LINE_FEED, from)) {
      yield* withoutReturns(Buffer.concat([...begun, bytes.subarray(from, end)]))
      begun = []
      from = end + 1
    }
    if (from < bytes.length) begun.push(bytes.subarray(from))
  }
  if (begun.length > 0) yield* withoutReturns(Buffer.concat(begun))
}

function* withoutReturns(line: Buffer): Generator<Buffer, void, void> {
  let from = 0
  for (let end = line.indexOf(RETURN); end >= 0 && end < line.length - 1; end = line.indexOf(RETURN, from)) {
    yield line.subarray(from, end)
    from = end + 1
  }
  yield line.subarray(from, line.at(-1) === RETURN ? -1 : undefined)
}

function scriptError(why: string, hint: string): KvError {
  return new KvError('E_USAGE', `The script ${why}.`, hint)
}
