/**
 * Writes keys as fast as a server takes them. The requests are encoded once, and only their keys are replaced before
 * each send, so that the server is the bottleneck.
 */
import {once} from 'node:events'
import {connect} from 'node:net'
import {ReplyCounter} from '../../src/client/protocol/reply-counter.ts'
import {encodeRequest} from '../../src/resp/request-encoder.ts'

const CONNECTIONS = 8
const PIPELINE = 100
/**
 * The requests of all connections together. That is more than a compressor looks back, so it gains nothing when they
 * repeat.
 */
const POOL_BYTES = 8_000_000

/** The command, and the arguments after the key. Each call may give other values. */
export type MakeRequest = () => readonly [command: string, ...afterKey: (string | Buffer)[]]

interface Pipeline {
  readonly bytes: Buffer
  /** For each request: where its key begins, and where it ends. */
  readonly keyOffsets: readonly number[]
  readonly ends: readonly number[]
}

function encodePipeline(make: MakeRequest, keyLength: number): Pipeline {
  const placeholder = '\0'.repeat(keyLength)
  const [requests, keyOffsets, ends]: [Buffer[], number[], number[]] = [[], [], []]
  for (let at = 0; requests.length < PIPELINE;) {
    const [command, ...rest] = make()
    const request = encodeRequest([command, placeholder, ...rest])
    requests.push(request)
    keyOffsets.push(at + request.indexOf(0))
    ends.push((at += request.length))
  }
  return {bytes: Buffer.concat(requests), keyOffsets, ends}
}

/**
 * Sends a request for each key that `nextKey` gives, until it gives null. All keys must have the same length. Resolves
 * when all are acknowledged. Errors: an error reply, or a lost connection.
 */
export async function bulkLoad(port: number, make: MakeRequest, nextKey: () => string | null): Promise<void> {
  await Promise.all(Array.from({length: CONNECTIONS}, () => runConnection(port, make, nextKey)))
}

async function runConnection(port: number, make: MakeRequest, nextKey: () => string | null): Promise<void> {
  const socket = connect({port, host: '127.0.0.1', noDelay: true})
  await once(socket, 'connect')
  const counter = new ReplyCounter()
  const pool: Pipeline[] = []
  let [poolBytes, turn, unanswered] = [0, 0, 0]
  const nextPipeline = (keyLength: number): Pipeline => {
    if (poolBytes >= POOL_BYTES / CONNECTIONS) return pool[turn++ % pool.length]!
    pool.push(encodePipeline(make, keyLength))
    poolBytes += pool.at(-1)!.bytes.length
    return pool.at(-1)!
  }
  const {promise, resolve, reject} = Promise.withResolvers<void>()
  const send = (): void => {
    let pipeline: Pipeline | undefined
    for (let key; unanswered < PIPELINE && (key = nextKey()) !== null; unanswered++) {
      pipeline ??= nextPipeline(key.length)
      pipeline.bytes.write(key, pipeline.keyOffsets[unanswered]!, 'latin1')
    }
    if (pipeline) socket.write(pipeline.bytes.subarray(0, pipeline.ends[unanswered - 1]))
    else resolve()
  }
  socket.on('error', reject).on('close', () => reject(new Error('The server closed a connection during the load.')))
  socket.on('data', (chunk: Buffer) => {
    unanswered -= counter.count(chunk)
    if (counter.firstError !== undefined) reject(new Error(`The server refused a write: ${counter.firstError}`))
    else if (unanswered === 0) send()
  })
  send()
  await promise.finally(() => socket.destroy())
}

/** Gives `keyOf(0)` to `keyOf(count - 1)`, then null. */
export function keysUpTo(count: number, keyOf: (index: number) => string): () => string | null {
  let next = 0
  return () => (next < count ? keyOf(next++) : null)
}
