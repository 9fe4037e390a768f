/**
 * Reads and writes a socket without its stream, for clients and peers alike. The stream allocates a buffer for each
 * read, and a plain write(2) costs half of what its write does. Both need fields that are not public in Node.js. If a
 * later version hides them, kv falls back to the stream.
 */
import {writeSync} from 'node:fs'
import type {Socket} from 'node:net'

interface Handle {
  readonly fd?: number
  reading: boolean
  readStop(): void
  useUserBuffer?(buffer: Buffer): void
}

export function handleOf(socket: Socket): Handle | null {
  return (socket as unknown as {_handle?: Handle | null})._handle ?? null
}

/**
 * Gives an existing socket what the option `onread` gives a new one: from now on it reads into `buffer`, and calls
 * `take` instead of emitting 'data'. `take` returns false to pause. Where that is not possible, 'data' events go on.
 */
export function readInto(socket: Socket, buffer: Buffer, take: (length: number, buffer: Buffer) => boolean): void {
  const handle = handleOf(socket)
  const fields = Object.getOwnPropertySymbols(socket)
  const [target, callback] = ['kBuffer', 'kBufferCb'].map((name) =>
    fields.find(({description}) => description === name),
  )
  if (!target || !callback || !handle?.useUserBuffer || socket.readableLength > 0) return
  Object.assign(socket, {[target]: buffer, [callback]: take})
  handle.useUserBuffer(buffer)
}

/**
 * Writes to the descriptor of an unencrypted socket whose stream has nothing queued. Returns the bytes written: 0 if
 * the kernel's buffer is full or the connection is broken. The stream will find out which it is.
 */
export function writeDirectly(socket: Socket, fd: number, bytes: Buffer, offset: number, length: number): number {
  // A socket that is closed has no handle, and its descriptor may have been reused by now.
  if (fd < 0 || handleOf(socket) === null) return 0
  try {
    return writeSync(fd, bytes, offset, length)
  } catch {
    return 0
  }
}
