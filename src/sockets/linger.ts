/** Keeps a connection open briefly after this process has closed its side. */
import type {Socket} from 'node:net'

/** How long it may go on without progress, ms. */
const LINGER_MS = 2000

/** How long a client that was turned away may take to read why, ms. */
const TURN_AWAY_MS = 1000

/**
 * Says why and closes. What the client sent is read and dropped: unread, it would make the kernel drop our words
 * instead.
 */
export function turnAway(socket: Socket, words: string | Buffer): void {
  socket.on('error', () => socket.destroy())
  socket.end(words)
  // Not before a listener for `readable` that was just taken away is forgotten.
  process.nextTick(() => socket.resume())
  const timer = setTimeout(() => socket.destroy(), TURN_AWAY_MS)
  socket.on('close', () => clearTimeout(timer))
}

/**
 * Cuts the socket, which is not closed yet, once it makes no progress any more: all is sent, or the client reads
 * nothing.
 */
export function linger(socket: Socket): void {
  let unsent = socket.writableLength
  const timer = setInterval(() => {
    const left = socket.writableLength
    if (left === 0 || left >= unsent) socket.destroy()
    unsent = left
  }, LINGER_MS)
  socket.once('close', () => clearInterval(timer))
}
