/** The last moments of a connection whose end was sent. */
import type {Socket} from 'node:net'

/** How long it may go on without progress, ms. */
const LINGER_MS = 2000

/** Cuts the socket, which is not closed yet, once it makes no progress any more: all is sent, or the client reads nothing. */
export function linger(socket: Socket): void {
  let unsent = socket.writableLength
  const timer = setInterval(() => {
    const left = socket.writableLength
    if (left === 0 || left >= unsent) socket.destroy()
    unsent = left
  }, LINGER_MS)
  socket.once('close', () => clearInterval(timer))
}
