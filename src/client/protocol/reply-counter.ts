/**
 * Counts replies without building them: for a load generator, whose own cost per reply must stay far below the
 * server's. Bytes may be cut anywhere. Only the framing is checked. Use ReplyDecoder for untrusted bytes.
 *
 * Hot path: `kv bench` measures it with every run.
 */
import {BULK_BYTES_MAX} from '../../constants.ts'
import {KvError} from '../../errors.ts'
import {ReplyScanner, type LineWatcher} from '../../resp/reply-scanner.ts'
import {REPLY_ITEMS_MAX} from '../limits.ts'

const ERROR = 0x2d // -
const BLOB_ERROR = 0x21 // !
const NULL = 0x5f // _
const PUSH = 0x3e // >
const ERROR_TEXT_MAX = 200

/** The largest size that a line may announce, indexed by its first byte. -1: no reply begins with that byte. */
const SIZE_MAX = new Float64Array(256).fill(-1)
for (const [types, size] of Object.entries({'+-:_#,(': 0, '$=!': BULK_BYTES_MAX, '*~>%|': REPLY_ITEMS_MAX}))
  for (const type of Buffer.from(types)) SIZE_MAX[type] = size

/**
 * Receives an error reply and its index among the replies of one `count` call. Returns true if it should not be counted
 * as an error.
 */
type TakeError = (text: string, place: number) => boolean

export class ReplyCounter implements LineWatcher {
  /** Replies that were null: `GET` of a key that is not there. */
  nulls = 0
  /** Error replies, by their first word. */
  readonly errors = new Map<string, number>()
  /** Text of the first error reply. */
  firstError: string | undefined

  readonly #takeError: TakeError
  readonly #scanner = new ReplyScanner(this)
  /** Replies that the current chunk has completed. */
  #replies = 0
  /** First byte of the reply under way; 0 until its first line has ended. */
  #replyType = 0
  #errorText = ''

  constructor(takeError: TakeError = () => false) {
    this.#takeError = takeError
  }

  /** Takes bytes [0, length) of the chunk; returns how many replies were completed by them. Errors: E_PROTOCOL. */
  count(chunk: Buffer, length = chunk.length): number {
    this.#replies = 0
    for (let at = 0; at < length;) {
      at = this.#scanner.endOfReply(chunk, at, length)
      if (at < 0) break
      if (this.#replyType !== PUSH) this.#replies++
      this.#replyType = 0
    }
    return this.#replies
  }

  errorText(bytes: Buffer, from: number, to: number): void {
    this.#errorText += bytes.toString('latin1', from, Math.min(to, from + ERROR_TEXT_MAX - this.#errorText.length))
  }

  line(type: number, size: number): void {
    const isNested = this.#replyType !== 0
    if (!isNested) this.#replyType = type
    if (SIZE_MAX[type]! < 0 || size > SIZE_MAX[type]!) throw badReply(type)
    if (size < 0 || type === NULL) this.nulls += Number(!isNested)
    else if (type === BLOB_ERROR) this.#countError('BLOB error')
    else if (type === ERROR) {
      const text = this.#errorText.trimEnd()
      this.#errorText = ''
      if (isNested || !this.#takeError(text, this.#replies)) this.#countError(text)
    }
  }

  #countError(text: string): void {
    this.firstError ??= text
    const word = text.split(' ', 1)[0]!
    this.errors.set(word, (this.errors.get(word) ?? 0) + 1)
  }
}

function badReply(type: number): KvError {
  const sign = String.fromCharCode(type)
  const tooLarge = `a ${'$=!'.includes(sign) ? 'string' : 'count'} over the limit`
  const what = SIZE_MAX[type]! < 0 ? `a reply of type "${sign}"` : tooLarge
  return new KvError('E_PROTOCOL', `The answer is not RESP: ${what}.`)
}
