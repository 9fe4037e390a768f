/** The console without a person: lines from standard input, one after the other, until the first that fails. */
import {SavedBytes, strangeByte, strangeWords, utf8Text, type StrangeLine} from '../base/saved-text.ts'
import {KvError} from '../errors.ts'
import {parseLine} from '../cli/input/command-line.ts'
import type {Outcome} from './console.ts'

const LINE_FEED = 0x0a
const RETURN = 0x0d
const NOTHING = Buffer.alloc(0)

export interface ScriptOptions {
  readonly input: AsyncIterable<Buffer | string>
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

/** Resolves to true if all went well. */
export async function runScript(options: ScriptOptions): Promise<boolean> {
  const {input, keepsGoing, run, refuse, unfinished, failed} = options
  let typed = ''
  let strange: StrangeLine | undefined
  let isGood = true
  let [line, firstLine] = [0, 0]
  for await (const bytes of linesOf(input)) {
    line++
    if (typed === '') firstLine = line
    if (utf8Text(bytes) === null) strange ??= {line, byte: strangeByte(bytes)}
    const text = bytes.toString()
    typed = typed === '' ? text : `${typed}\n${text}`
    const {kind} = parseLine(typed)
    if (kind === 'unfinished') continue
    const [whole, wrong] = [typed, strange]
    typed = ''
    strange = undefined
    if (wrong && kind !== 'nothing') refuse(strangeError(wrong))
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
async function* linesOf(input: AsyncIterable<Buffer | string>): AsyncGenerator<Buffer, void, void> {
  const saved = new SavedBytes()
  let begun: Buffer[] = []
  function* split(bytes: Buffer): Generator<Buffer, void, void> {
    let from = 0
    for (let end = bytes.indexOf(LINE_FEED); end >= 0; end = bytes.indexOf(LINE_FEED, from)) {
      yield* withoutReturns(Buffer.concat([...begun, bytes.subarray(from, end)]))
      begun = []
      from = end + 1
    }
    if (from < bytes.length) begun.push(bytes.subarray(from))
  }
  for await (const chunk of input) yield* split(saved.take(Buffer.from(chunk), false))
  yield* split(saved.take(NOTHING, true))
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

/** The error for a line that is not UTF-8. Only its author knows which encoding was meant. */
function strangeError(strange: StrangeLine): KvError {
  const code = strange.byte.toString(16).padStart(2, '0')
  return new KvError(
    'E_USAGE',
    `The script cannot be read: ${strangeWords(strange).message}.`,
    `Save it as UTF-8, or write "\\x${code}" where you mean the byte.`,
  )
}
