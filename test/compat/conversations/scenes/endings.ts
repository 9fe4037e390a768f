/** Scenes in which connections end. */
import {TAGS} from '../names.ts'
import {ownKeys, publish, script, visibleWrite} from '../requests.ts'
import {configure, request, send, type Request, type Word} from '../step.ts'
import {blockingRequest, pushRequest, queueToAwait} from './queues.ts'
import type {Cast, Steps} from '../cast.ts'

/** The requests fit one read of the server, which may drop a closed client before a second read. */
function lastRequests(cast: Cast, client: string): Request[] {
  const {random} = cast
  const make = (): Request =>
    random.pick([visibleWrite, visibleWrite, publish, script])(cast, client, random.pick(TAGS))
  return [...cast.some(0, 4, make), visibleWrite(cast, client, ownKeys(cast, client))]
}

/** A client closes in whatever state it is: blocked, subscribed, in a transaction or in the middle of a request. */
export function* leave(cast: Cast): Steps {
  const client = cast.any((name) => cast.mayLeave(name))
  if (client !== undefined) yield send(client, [], {ending: cast.random.pick(['close', 'half-close', 'reset'])})
}

/** A client sends a pipeline and closes at once. It may be a new client, whose login is part of that pipeline. */
export function* sendAndClose(cast: Cast): Steps {
  const {random} = cast
  const isNew = random.chance(0.5)
  const fits = (name: string): boolean => cast.mayLeave(name) && !cast.watches(name)
  const client = yield* isNew ? cast.connect() : cast.free(fits)
  const queue = queueToAwait(cast)
  const write = (): Request => visibleWrite(cast, client, cast.member(client).tag)
  const own = ownKeys(cast, client) + random.pick(['list', 'zset'])
  const middle = random.pick([
    [],
    [request('MULTI'), write(), write(), request('EXEC')],
    [request('MULTI'), write()],
    [pushRequest(cast, client, own), blockingRequest(cast, own, 0)],
    [blockingRequest(cast, queue, 0)],
  ])
  const requests = [...(isNew ? cast.greeting(client) : []), ...lastRequests(cast, client), ...middle, write(), write()]
  const keptBytes = random.chance(0.25) ? 1 + random.below(20) : 0
  yield send(client, requests, {delivery: 'whole', keptBytes, ending: random.pick(['close', 'half-close'])})
}

/** The server closes after QUIT or a protocol error, and runs nothing that follows. */
export function* quit(cast: Cast): Steps {
  const client = yield* cast.free((name) => cast.mayLeave(name))
  const raw = cast.random.pick(['QUIT\r\n', 'QUIT\r\n', '*x\r\n', '*1\r\n$-5\r\n', '*1\r\n:1\r\n', 'GET "a\r\n'])
  const requests = [...lastRequests(cast, client), {words: [], raw}, ...lastRequests(cast, client)]
  yield send(client, requests, {delivery: 'whole'})
}

/** RESET ends subscriptions, tracking, a transaction and the login, and the client starts again. */
export function* reset(cast: Cast): Steps {
  const client = cast.any((name) => cast.isIdle(name) || cast.has(name, 'x'))
  if (client !== undefined) yield send(client, [request('RESET'), request('PING'), ...cast.greeting(client)])
}

export function* kill(cast: Cast): Steps {
  const {random} = cast
  const victim = cast.any((name) => cast.mayLeave(name)) ?? (yield* cast.join())
  const killer = yield* cast.admin((name) => name !== victim)
  const user = cast.field(victim, 'user')!
  const filters: Word[][] = []
  if (!cast.allows('client-id')) filters.push(['ID', {idOf: victim}])
  if (!cast.allows('client-address')) filters.push(['ADDR', {addressOf: victim}])
  if (user !== 'default') filters.push(['USER', user])
  if (cast.has(victim, 'P') && random.chance(0.3)) filters.push(['TYPE', 'pubsub', 'USER', user])
  if (filters.length === 0) return
  if (cast.isFree(victim)) yield send(victim, [{words: ['CLIENT', 'ID'], compare: 'type'}])
  // A killed worker must take no further job.
  const jobs = cast.has(victim, 'b') ? cast.member(victim).queues.map((queue) => pushRequest(cast, killer, queue)) : []
  yield send(killer, [request('CLIENT', 'KILL', ...random.pick(filters)), ...jobs])
}

/** The setting `timeout` closes all clients that are neither blocked nor subscribed. */
export function* idleTimeout(cast: Cast): Steps {
  // When the newest client has timed out, the clients that must stay have been idle for long enough too.
  yield* cast.join()
  yield {...configure('timeout', '1'), closing: cast.all((name) => !cast.has(name, 'b') && !cast.has(name, 'P'))}
  yield configure('timeout', '0')
}
