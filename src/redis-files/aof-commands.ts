/** Reads the commands of an append-only file as requests, decoded in place. Lines that begin with # are skipped. */
import {KvError} from '../errors.ts'
import {BAD, COMPLETE, RequestDecoder} from '../resp/request-decoder.ts'
import type {Request} from '../resp/request.ts'
import type {FileBytes} from './file-bytes.ts'

const CHUNK_BYTES = 64 * 1024
const [STAR, HASH, LF] = [42, 35, 10]
/** No command has a longer name. */
const NAME_BYTES_MAX = 40

/** The commands of a file are at `[from, end)`. */
export interface CommandRange {
  readonly file: FileBytes
  readonly from: number
  readonly end: number
}

export function argumentText({buf, off, len}: Request, i: number): string {
  return buf.toString('latin1', off[i], off[i]! + Math.min(len[i]!, NAME_BYTES_MAX))
}

/**
 * Visits each complete command with its name in lower case. Yields the file position after each step. Returns the end
 * position of the last complete command outside an open transaction. Errors: E_REDIS_FILE.
 */
export function* readCommands(
  {file, from, end}: CommandRange,
  visit: (name: string, request: Request) => void,
): Generator<number, number, void> {
  const decoder = new RequestDecoder()
  const chunk = Buffer.allocUnsafeSlow(CHUNK_BYTES)
  let [begins, settled, isInComment, isInTransaction] = [from, from, false, false]
  for (let position = from; position < end; position += CHUNK_BYTES) {
    const length = Math.min(CHUNK_BYTES, end - position)
    file.read(chunk, 0, length, position)
    for (let at = 0; at < length;) {
      const isBetween = begins === position + at
      if (isInComment || (isBetween && chunk[at] === HASH)) {
        isInComment = chunk[at++] !== LF
        if (isInComment) continue
      } else {
        if (isBetween && chunk[at] !== STAR) throw damaged(file, begins, 'no command begins there')
        const verdict = decoder.next(chunk, at, length)
        if (verdict === BAD) throw damaged(file, begins, decoder.error)
        at = decoder.used
        if (verdict !== COMPLETE) continue
        const name = decoder.request.argc === 0 ? '' : argumentText(decoder.request, 0).toLowerCase()
        if (name === 'multi' || name === 'exec') isInTransaction = name === 'multi'
        else if (name !== '') visit(name, decoder.request)
      }
      begins = position + at
      if (!isInTransaction) settled = begins
    }
    yield position + length
  }
  return settled
}

export function damaged({name}: FileBytes, position: number, why: string): KvError {
  const hint = 'Copy it again. `redis-check-aof --fix` cuts off what follows the damage; run it on a copy.'
  return new KvError('E_REDIS_FILE', `${name} is damaged at byte ${position}: ${why.replace(/[^ -~]/g, '?')}.`, hint)
}
