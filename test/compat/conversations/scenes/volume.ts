/** Scenes with clients that stop reading, and with more data than the kernel buffers. */
import {DEFAULT_OUTPUT_LIMITS} from '../operator.ts'
import {value} from '../requests.ts'
import {act, configure, request, send, type Request, type Step} from '../step.ts'
import {pipeline} from './data.ts'
import type {Cast, Steps} from '../cast.ts'

const MB = 1024 * 1024
/** More than the sockets between a node, the proxy and a new client can hold. */
const OVERFLOW_MB = 48
const LIMITS = 'client-output-buffer-limit'

function large(step: Step): Step {
  return {...step, isLarge: true}
}

/** A new client sends these requests, and then stops reading. */
function* stalledClient(cast: Cast, requests: readonly Request[]): Steps<string> {
  const client = yield* cast.join()
  cast.member(client).isReserved = true
  yield send(client, requests)
  yield act(client, 'stop reading')
  return client
}

/** Other clients go on first. */
function* readAgain(cast: Cast, client: string): Steps {
  if (!cast.states.has(client)) yield {actions: [], closing: [client]}
  yield* pipeline(cast)
  yield large(act(client, 'read again'))
  if (cast.states.has(client)) yield send(client, [request('PING'), request('QUIT')])
}

function* flood(cast: Cast, megabytes: number): Steps {
  const kind = cast.random.pick(['', 'P', 'S'])
  const subscriber = yield* stalledClient(cast, [request(`${kind}SUBSCRIBE`, 'video')])
  const publisher = yield* cast.admin()
  const perMegabyte = cast.random.pick([4, 16, 64])
  // The message at which a server reaches the limit depends on the kernel, and so does the count in the reply.
  const message = (): Request => ({
    words: [kind === 'S' ? 'SPUBLISH' : 'PUBLISH', 'video', value(cast, publisher).padEnd(MB / perMegabyte, '-')],
    compare: 'type',
  })
  for (let i = 0; i < megabytes; i++) yield send(publisher, Array.from({length: perMegabyte}, message))
  yield* readAgain(cast, subscriber)
}

/** A subscriber falls behind, stays below its output limit, and gets every message. */
export function slowSubscriber(cast: Cast): Steps {
  return flood(cast, 5 + cast.random.below(15))
}

/** A subscriber exceeds its output limit and is disconnected. */
export function* subscriberLimit(cast: Cast): Steps {
  const limitMb = cast.random.pick([2, 8, 32])
  yield configure(LIMITS, `pubsub ${limitMb}mb 0 0`)
  yield* flood(cast, limitMb + OVERFLOW_MB)
  yield configure(LIMITS, DEFAULT_OUTPUT_LIMITS)
}

function* unreadReplies(cast: Cast, count: number, keyBytes: number, valueBytes: number): Steps {
  const keys = cast.some(2, 5, () => `large:${cast.serial()}`.padEnd(keyBytes, '-'))
  const client = yield* stalledClient(
    cast,
    keys.map((key) => request('SET', key, key.padEnd(valueBytes, '+'))),
  )
  yield large(
    send(
      client,
      Array.from({length: count}, () => request('GET', cast.random.pick(keys))),
    ),
  )
  yield* readAgain(cast, client)
}

/** A client writes 30 MB of requests before it reads any of 180 MB of replies. */
export function longPipeline(cast: Cast): Steps {
  return unreadReplies(cast, 15_000, 2_000, 12_000)
}

/** An ordinary client exceeds its output limit and is disconnected. */
export function* replyLimit(cast: Cast): Steps {
  yield configure(LIMITS, 'normal 8mb 0 0')
  yield* unreadReplies(cast, 4 * (8 + OVERFLOW_MB), 0, MB / 4)
  yield configure(LIMITS, DEFAULT_OUTPUT_LIMITS)
}

/** KEYS, and then one DEL of the result, as caches clear a prefix. */
export function* massDelete(cast: Cast): Steps {
  const client = yield* cast.join()
  const keys = Array.from({length: 100_000 + cast.random.below(20_000)}, (_, i) => `file:{${i % 500}}${i}`)
  yield configure('notify-keyspace-events', '')
  for (let i = 0; i < keys.length; i += 20_000)
    yield large(send(client, [{words: ['MSET', ...keys.slice(i, i + 20_000).flatMap((key) => [key, 1])]}]))
  const list: Request = {words: ['KEYS', 'file:*'], compare: 'sorted'}
  yield large(send(client, [list]))
  yield large(send(client, [{words: [cast.random.pick(['DEL', 'UNLINK']), ...keys]}, list]))
}
