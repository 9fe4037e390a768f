/** Sends one request of this node itself through a tunnel, on a stream of its own. It is never sent again. */
import {MasterStream, type Passenger} from './master-stream.ts'
import {encodeRequest} from '../../../resp/request-encoder.ts'
import type {Tunnel} from '../../../tunnel/tunnel.ts'

/** `done` gets the reply, or null if the stream ends without one. Returns a function that cancels the request. */
export function askOnce(tunnel: Tunnel, words: readonly string[], done: (reply: Buffer | null) => void): () => void {
  const end = (reply: Buffer | null): void => {
    master.close()
    done(reply)
  }
  const master = new MasterStream(tunnel.open('node'), {note: () => undefined, leave: () => end(null)})
  const passenger: Passenger = {
    awaitsPop: false,
    replies: (bytes, from, to) => end(Buffer.from(bytes.subarray(from, to))),
    longReply: (pieces) => end(Buffer.concat(pieces)),
    note: () => end(null),
    streamEnded: () => undefined,
  }
  master.carry(passenger, 1)
  master.stream.send(encodeRequest(words, 'latin1'))
  return () => void master.close()
}
