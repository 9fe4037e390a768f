/** Scenes with pipelines, transactions and expiring keys. */
import {TAGS} from '../names.ts'
import {anyRequests, dataRequest, independentRequests, queuedRequest, stringKey, visibleWrite} from '../requests.ts'
import {request, send, type Request} from '../step.ts'
import type {Cast, Steps} from '../cast.ts'

export function* pipeline(cast: Cast): Steps {
  const client = yield* cast.free()
  const requests = cast.some(1, cast.random.pick([2, 8, 25]), () => anyRequests(cast, client))
  if (requests.length > 0) yield send(client, requests)
}

/** All free clients send at the same time. */
export function* crowd(cast: Cast): Steps {
  yield* cast.free()
  const how = cast.random.chance(0.5) ? ({delivery: 'paced'} as const) : {}
  const requestsOf = (client: string): Request[] => cast.some(3, 20, () => independentRequests(cast, client))
  yield {actions: cast.all((name) => cast.isFree(name)).flatMap((name) => send(name, requestsOf(name), how).actions)}
}

export function* watch(cast: Cast): Steps {
  const client = yield* cast.free()
  const keys = cast.some(1, 2, () => stringKey(cast, cast.random.pick(TAGS)))
  yield send(
    client,
    cast.random.chance(0.15) ? [request('UNWATCH')] : [request('WATCH', ...keys), request('GET', keys[0]!)],
  )
}

/** Opens, continues or ends a transaction. Other scenes run while it is open. */
export function* transaction(cast: Cast): Steps {
  const {random} = cast
  const client =
    cast.any((name) => cast.has(name, 'x') || (cast.isFree(name) && cast.watches(name))) ?? (yield* cast.free())
  const member = cast.member(client)
  const requests = cast.some(1, 3, () => (random.chance(0.04) ? request('SET') : queuedRequest(cast, client)))
  if (!cast.has(client, 'x')) {
    member.transaction = []
    requests.unshift(request('MULTI'))
  }
  member.transaction.push(...requests)
  const exec: Request = {words: ['EXEC'], ...(cast.watches(client) && {transaction: member.transaction})}
  yield send(client, [...requests, ...random.pick([[], [], [exec], [exec], [exec], [request('DISCARD')]])])
}

/** A key expires that other clients may watch, cache or listen to. */
export function* expiry(cast: Cast): Steps {
  const {random} = cast
  const client = yield* cast.admin()
  const [key, ms] = [stringKey(cast), 1 + random.below(20)]
  const last = random.pick([request('PEXPIRE', key, ms), request('SET', key, 'short', 'PX', ms)])
  yield {...send(client, [...cast.some(0, 2, () => anyRequests(cast, client)), last]), expiring: [key]}
}

/** A command or script uses keys with two hash tags. */
export function* twoBuckets(cast: Cast): Steps {
  const {random} = cast
  const client = yield* cast.admin()
  const tag = random.pick(TAGS)
  const [key, other] = [stringKey(cast, tag), stringKey(cast, random.pick(TAGS.filter((one) => one !== tag)))]
  const words = random.pick([
    ['COPY', key, other, 'REPLACE'],
    ['RENAME', key, other],
    ['MSETNX', key, 'one', other, 'two'],
    ['EVAL', "redis.call('APPEND',KEYS[1],'+') return redis.call('APPEND',KEYS[2],'+')", 2, key, other],
    ['EVAL', "redis.call('APPEND',KEYS[1],'+') return redis.call('APPEND',ARGV[1],'+')", 1, key, other],
    [
      'EVAL',
      "redis.call('DEL',KEYS[1]) redis.call('PUBLISH','news','gone') return redis.call('DEL',ARGV[1])",
      1,
      key,
      other,
    ],
  ])
  yield send(client, [{words}, request('GET', key), request('GET', other)])
}

/** A client sends a part of a request, or the rest of it. */
export function* partialRequest(cast: Cast): Steps {
  const client = cast.any((name) => cast.member(name).isMidRequest) ?? (yield* cast.free())
  const member = cast.member(client)
  member.isMidRequest = !member.isMidRequest
  if (!member.isMidRequest) return yield send(client, [])
  const requests = cast.some(0, 2, () => dataRequest(cast, client, cast.random.pick(TAGS)))
  yield send(client, [...requests, visibleWrite(cast, client, member.tag)], {keptBytes: 1 + cast.random.below(20)})
}

export function* mutedReplies(cast: Cast): Steps {
  const client = yield* cast.admin()
  const mode = cast.random.pick(['OFF', 'SKIP'])
  const writes = cast.some(1, mode === 'OFF' ? 5 : 1, () => visibleWrite(cast, client, cast.random.pick(TAGS)))
  const muted = [request('CLIENT', 'REPLY', mode), ...writes].map((one) => ({...one, replyCount: 0}))
  yield send(client, [...muted, mode === 'OFF' ? request('CLIENT', 'REPLY', 'ON') : request('PING')])
}

/** A command over the whole database must see the writes before it, and none after it. */
export function* wholeDatabase(cast: Cast): Steps {
  const client = yield* cast.admin()
  const around = (): Request[] => cast.some(0, 2, () => dataRequest(cast, client, cast.random.pick(TAGS)))
  const whole = cast.random.pick<Request>([request('FLUSHDB'), {words: ['KEYS', '{?}*'], compare: 'sorted'}])
  yield {...send(client, [...around(), whole, ...around()]), isLarge: true}
}
