/**
 * Writes that can wake a client keep their order, so on lanes each change of bucket among them costs a round trip. A
 * long run of them goes to the client's node as one *bundle* instead (KVBATCH PIPELINE), and runs as one transaction.
 */
import {encodeRequest} from '../../resp/request-encoder.ts'
import {UNKNOWN_COMMAND} from '../commands/kinds.ts'
import {BUNDLE_BYTES_MAX, BUNDLE_REQUESTS_MAX} from '../../protocol/proxy-talk.ts'
import {QueuedRequest, type RequestQueue} from './request-queue.ts'

/** A transaction costs about as much as this many round trips. */
const TRIPS_MIN = 8

/** Replaces the requests at the head of the queue by a bundle, if that pays. Nothing may be in flight. */
export function bundleHead(queue: RequestQueue): boolean {
  let [count, bytes, trips] = [0, 0, 0]
  for (let one = queue.head, bucket = one!.bucket; one !== null && count < BUNDLE_REQUESTS_MAX; one = one.next) {
    if (!one.mayJoinBundle || one.nextMode !== null || one.followers !== null) break
    if ((bytes += one.length) > BUNDLE_BYTES_MAX) break
    if (one.command.mayWake && one.bucket !== bucket) trips++
    bucket = one.bucket
    count++
  }
  if (trips < TRIPS_MIN) return false
  const requests = Array.from({length: count}, () => queue.shift())
  const content = Buffer.concat(requests.map((one) => one.bytes.subarray(one.from, one.to)))
  const bundle = new QueuedRequest(UNKNOWN_COMMAND, encodeRequest(['KVBATCH', 'PIPELINE', content]))
  bundle.kind = 'write'
  bundle.bundled = requests
  queue.addFirst(bundle)
  return true
}

/** Puts the requests of a bundle that was refused back into the queue, so that each gets its own reply. */
export function unbundle(queue: RequestQueue, {bundled, nextMode}: QueuedRequest): void {
  bundled!.at(-1)!.nextMode = nextMode
  for (const request of bundled!.toReversed()) {
    request.mayJoinBundle = false
    queue.addFirst(request)
  }
}
