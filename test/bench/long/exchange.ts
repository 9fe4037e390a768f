/**
 * Sends many requests at once and reads whatever they are answered with: replies, pushes, or one message for each
 * argument.
 */
import {encodeCommand, type Arg, type RawConnection} from '../../support/raw-connection.ts'

const END = 'end of the exchange'
const MINUS = 0x2d

/** The requests, and a PING whose reply marks the end. Faster than `encodeCommand` for a million words. */
export function encodeAll(requests: Iterable<readonly Arg[]>): Buffer[] {
  const pieces: Buffer[] = []
  let text = ''
  const cut = (): void => {
    pieces.push(Buffer.from(text))
    text = ''
  }
  for (const words of requests) {
    text += `*${words.length}\r\n`
    for (const word of words) {
      if (word instanceof Uint8Array) {
        text += `$${word.length}\r\n`
        cut()
        pieces.push(Buffer.from(word.buffer, word.byteOffset, word.length))
        text = '\r\n'
      } else text += `$${Buffer.byteLength(String(word))}\r\n${word}\r\n`
      if (text.length > 65_536) cut()
    }
  }
  cut()
  return [...pieces, encodeCommand(['PING', END])]
}

export interface Exchanged {
  /** The first error among the replies. */
  readonly error: string | null
  /** The last reply, as RESP. */
  readonly last: Buffer
}

/** Throws if a reply does not come in time, or the server closes the connection. */
export async function exchange(
  connection: RawConnection,
  pieces: readonly Buffer[],
  timeoutMs: number,
): Promise<Exchanged> {
  for (const piece of pieces) connection.write(piece)
  let error: string | null = null
  let last: Buffer = Buffer.alloc(0)
  for (;;) {
    const reply = await connection.reply(timeoutMs)
    if (reply.length < 64 && reply.includes(END)) return {error, last}
    if (reply[0] === MINUS) error ??= reply.toString('latin1', 1, reply.length - 2)
    last = reply
  }
}
