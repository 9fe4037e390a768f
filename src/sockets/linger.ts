/** Keeps a connection open briefly after this process has closed its side. */
import type {Socket} from 'node:net'

/** How long a closing connection may stay open without progress, in ms. */
const LINGER_MS = 2000

/** How long a rejected client may take to read the error, in ms. */
const TURN_AWAY_MS = 1000

/**
 * Sends the reason for a rejection, and closes. The client's input is read and discarded: closing with unread input
 * would make the kernel drop the reply.
 */
export function turnAway(socket: Socket, words: string | Buffer): void {
  socket.on('error', () => socket.destroy())
  socket.end(words)
  // Resume in the next tick, when the stream has noticed that a `readable` listener was just removed.
  process.nextTick(() => socket.resume())
  const timer = setTimeout(() => socket.destroy(), TURN_AWAY_MS)
  socket.on('close', () => clearTimeout(timer))
}

/**
 * Destroys a socket that is still open once it stops making progress: everything is sent, or the client has stopped
 * reading.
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
