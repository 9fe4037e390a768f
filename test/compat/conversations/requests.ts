/**
 * Random requests that never block. They use few keys, so that clients meet. The details of single commands are the
 * subject of ../differential.
 */
import {BRIEF_PREFIX, CHANNELS, ownPrefix, TAGS} from './names.ts'
import {SIDE_DATABASE} from './routes.ts'
import {request, type Request, type Word} from './step.ts'
import type {Cast} from './cast.ts'

const FAR_MS = 33_177_117_420_000

/** A value that no other request has. It begins with the client's name. */
export function value(cast: Cast, client: string): string {
  return `${client}.${cast.serial()}`
}

export function stringKey({random}: Cast, prefix: string = random.pick(TAGS)): string {
  return `${prefix}k${random.below(2)}`
}

export function ownKeys({random}: Cast, client: string): string {
  return ownPrefix(client) + random.pick(TAGS)
}

/** A write that leaves other data if it is lost or runs twice. */
export function visibleWrite(cast: Cast, client: string, prefix: string): Request {
  const fresh = value(cast, client)
  const words = cast.random.pick([
    ['INCR', `${prefix}n`],
    ['APPEND', stringKey(cast, prefix), fresh],
    ['RPUSH', `${prefix}log`, fresh],
    ['HINCRBY', `${prefix}h`, 'n', 1],
  ])
  return {words}
}

/** A read or write of keys with this prefix. A few of them fail. */
export function dataRequest(cast: Cast, client: string, prefix: string): Request {
  const {random} = cast
  const [key, other] = [stringKey(cast, prefix), stringKey(cast, prefix)]
  if (random.chance(0.25)) return request('GET', key)
  if (random.chance(0.3)) return visibleWrite(cast, client, prefix)
  const fresh = value(cast, client)
  const set = (): string => `${prefix}s${random.below(3)}`
  const words = random.pick<Word[]>([
    ['SET', key, fresh],
    ['SET', key, fresh, random.pick(['NX', 'XX', 'GET'])],
    ['SET', key, fresh.padEnd(random.pick([100, 20_000, 70_000]), '-')],
    ['PEXPIREAT', key, FAR_MS + cast.serial()],
    ['GETDEL', key],
    ['RENAME', key, other],
    [random.pick(['DEL', 'EXISTS']), random.pick([key, set(), `${prefix}log`])],
    ['LPOP', `${prefix}log`],
    ['LRANGE', `${prefix}log`, -3, -1],
    ['HSET', `${prefix}h`, `f${random.below(3)}`, fresh],
    ['HGETALL', `${prefix}h`],
    ['SADD', set(), random.below(9)],
    ['SUNIONSTORE', set(), set(), set()],
    ['ZINCRBY', `${prefix}z`, 1.5, `m${random.below(3)}`],
    ['LPOP', key],
  ])
  return {words}
}

export function publish(cast: Cast, client: string): Request {
  const {random} = cast
  return request(random.pick(['PUBLISH', 'PUBLISH', 'SPUBLISH']), random.pick(CHANNELS), value(cast, client))
}

/** A script that writes a key with this prefix. Most scripts also publish. */
export function script(cast: Cast, client: string, prefix: string): Request {
  const {random} = cast
  const announce = `return redis.call('PUBLISH','${random.pick(CHANNELS)}',ARGV[1])`
  const end = random.pick([announce, announce, announce, 'return {1,ARGV[1]}', "return redis.error_reply('MINE no')"])
  return request('EVAL', `redis.call('APPEND',KEYS[1],ARGV[1]) ${end}`, 1, stringKey(cast, prefix), value(cast, client))
}

export function queuedRequest(cast: Cast, client: string, prefix: string = cast.random.pick(TAGS)): Request {
  return cast.random.pick([dataRequest, dataRequest, dataRequest, script, publish])(cast, client, prefix)
}

/** Requests whose outcome does not depend on what other clients send meanwhile. */
export function independentRequests(cast: Cast, client: string): Request[] {
  const prefix = ownKeys(cast, client)
  const make = (): Request => queuedRequest(cast, client, prefix)
  return cast.random.chance(0.15) ? wholeTransaction(cast, client, make) : [make()]
}

/** One request on the shared keys, or a few that belong together. */
export function anyRequests(cast: Cast, client: string): Request[] {
  const {random} = cast
  if (random.chance(0.55)) return [queuedRequest(cast, client, random.pick(TAGS))]
  const keys = (): string[] => cast.some(1, 4, () => stringKey(cast))
  return random.pick<() => Request[]>([
    () => [request(random.pick(['MGET', 'DEL', 'EXISTS', 'UNLINK']), ...keys())],
    () => [request('MSET', ...keys().flatMap((key) => [key, value(cast, client)]))],
    () => [request('SET', BRIEF_PREFIX + cast.serial(), 'x', 'PX', 1 + random.below(50))],
    () => wholeTransaction(cast, client, () => queuedRequest(cast, client)),
    () => [request(...random.pick([['PING'], ['ECHO', 'hello'], ['CLIENT', 'GETNAME'], ['ACL', 'WHOAMI'], ['GET']]))],
    () => [inline(visibleWrite(cast, client, random.pick(TAGS)))],
    () => [request('SELECT', SIDE_DATABASE), request('INCR', 'visits'), request('SELECT', cast.database)],
  ])()
}

/** Empty for a client that watches keys, because its EXEC must end a step (see `Request.transaction`). */
function wholeTransaction(cast: Cast, client: string, make: () => Request): Request[] {
  return !cast.watches(client) ? [request('MULTI'), ...cast.some(1, 4, make), request('EXEC')] : []
}

function inline({words}: Request): Request {
  return {words, raw: `${(words as string[]).join(' ')}\r\n`}
}
