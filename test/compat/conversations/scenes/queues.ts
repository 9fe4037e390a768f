/**
 * Scenes with blocking commands. A woken client runs at no determined time, so it goes on with independent requests.
 */
import {TAGS} from '../names.ts'
import {anyRequests, independentRequests, value} from '../requests.ts'
import {request, send, type Request, type Word} from '../step.ts'
import type {Cast, Steps} from '../cast.ts'

const QUEUES = TAGS.flatMap((tag) => ['list', 'list2', 'zset', 'stream'].map((type) => tag + type))

function awaitedQueues(cast: Cast): string[] {
  return cast.all((name) => cast.has(name, 'b')).flatMap((name) => cast.member(name).queues)
}

/** A queue that a further client may wait for. It is often one for which a client waits already. */
export function queueToAwait(cast: Cast): string {
  const awaited = awaitedQueues(cast)
  if (!cast.allows('waiting-order')) return cast.random.pick([...QUEUES, ...awaited, ...awaited, ...awaited])
  return cast.random.pick([...QUEUES.filter((queue) => !awaited.includes(queue)), `${TAGS[0]}list.${cast.serial()}`])
}

export function blockingRequest(cast: Cast, queue: string, timeoutMs: number): Request {
  const {random} = cast
  // With `waiting-order`, no scene depends on when a blocked client is served.
  const other = cast.allows('late-pop') && !cast.allows('waiting-order') ? queue : 'elsewhere'
  const seconds = timeoutMs / 1000
  const choices: Word[][] = queue.includes('stream')
    ? [['XREAD', 'BLOCK', timeoutMs, 'STREAMS', queue, '$']]
    : queue.includes('zset')
      ? [
          [random.pick(['BZPOPMIN', 'BZPOPMAX']), queue, seconds],
          ['BZMPOP', seconds, 1, queue, 'MIN', 'COUNT', 2],
        ]
      : [
          [random.pick(['BLPOP', 'BRPOP']), queue, seconds],
          ['BRPOP', `${random.pick([queue, other])}:empty`, queue, seconds],
          ['BLMOVE', queue, `${random.pick([queue, other])}:taken`, 'LEFT', 'RIGHT', seconds],
          ['BLMPOP', seconds, 1, queue, 'LEFT', 'COUNT', 2],
        ]
  return {words: random.pick(choices), blocks: timeoutMs > 0 ? 'briefly' : 'until woken'}
}

export function pushRequest(cast: Cast, client: string, queue: string): Request {
  if (queue.includes('stream')) return request('XADD', queue, `${cast.serial()}-0`, 'job', value(cast, client))
  if (queue.includes('zset')) return request('ZADD', queue, cast.random.below(5), value(cast, client))
  return request(cast.random.pick(['LPUSH', 'RPUSH']), queue, ...cast.some(1, 2, () => value(cast, client)))
}

export function* block(cast: Cast): Steps {
  const client = yield* cast.free()
  const queue = queueToAwait(cast)
  cast.member(client).queues = [queue]
  const requests = [
    ...cast.some(0, 2, () => anyRequests(cast, client)),
    blockingRequest(cast, queue, cast.random.pick([0, 0, 0, 0, 15])),
    ...cast.some(0, 2, () => independentRequests(cast, client)),
  ]
  // Valkey must get this pipeline in one read (see side.ts).
  yield send(
    client,
    requests.filter(({words}) => JSON.stringify(words).length < 1_000),
  )
}

/** Pushes directly, by script or in a transaction. */
export function* push(cast: Cast): Steps {
  const {random} = cast
  const client = yield* cast.free((name) => !cast.watches(name))
  const queue = random.pick([...awaitedQueues(cast), random.pick(QUEUES)])
  const pushOnce = (): Request[] => {
    const plain = pushRequest(cast, client, queue)
    const [name, , ...rest] = plain.words
    return random.pick([
      [plain],
      [plain],
      [request('EVAL', `return redis.call('${name as string}',KEYS[1],unpack(ARGV))`, 1, queue, ...rest)],
      [request('MULTI'), plain, random.pick([request('DEL', queue), request('EXISTS', queue)]), request('EXEC')],
    ])
  }
  const requests = [...cast.some(0, 2, () => anyRequests(cast, client)), ...pushOnce()]
  if (!cast.allows('waiting-order')) requests.push(...cast.some(0, 2, pushOnce), request('EXISTS', queue))
  yield send(client, requests)
}

/** A producer pipelines the data of a job and then its id. The woken worker must find the data. */
export function* jobs(cast: Cast): Steps {
  const {random} = cast
  const worker = yield* cast.admin((name) => !cast.has(name, 't'))
  const producer = yield* cast.admin((name) => name !== worker)
  const queue = `${random.pick(TAGS)}jobs`
  const isStream = random.chance(0.3)
  if (isStream) yield send(worker, [request('XGROUP', 'CREATE', queue, 'workers', '$', 'MKSTREAM')])
  for (let count = 1 + random.below(3); count > 0; count--) {
    const id = cast.serial()
    const job = `${random.pick(TAGS)}job:${id}`
    const take = isStream
      ? request('XREADGROUP', 'GROUP', 'workers', worker, 'BLOCK', 0, 'STREAMS', queue, '>')
      : request('BRPOP', queue, 0)
    yield send(worker, [{...take, blocks: 'until woken'}, request('STRLEN', job)])
    // A large value or a slow script gives the push time to overtake.
    const write = random.pick([
      request('APPEND', job, 'x'),
      request('APPEND', job, 'x'.repeat(20_000)),
      request('EVAL', "for i=1,1e6 do end return redis.call('APPEND',KEYS[1],'x')", 1, job),
    ])
    const announce = isStream ? request('XADD', queue, id, 'job', id) : request('LPUSH', queue, id)
    yield send(producer, [...cast.some(1, 8, () => write), announce])
    yield send(worker, [request('DEL', job), ...(isStream ? [request('XACK', queue, 'workers', id)] : [])])
  }
  if (isStream) yield send(producer, [request('XPENDING', queue, 'workers'), request('DEL', queue)])
}

export function* unblock(cast: Cast): Steps {
  const blocked = cast.any((name) => cast.has(name, 'b'))
  if (blocked === undefined || cast.allows('client-id')) return
  const how = cast.random.pick([[], ['TIMEOUT'], ['ERROR']])
  yield send(yield* cast.admin(), [request('CLIENT', 'UNBLOCK', {idOf: blocked}, ...how)])
}
