/** Scenes with subscriptions, keyspace notifications and client-side caching. */
import {CHANNELS, INVALIDATION_CHANNEL, TAGS} from '../names.ts'
import {publish, script, stringKey, value} from '../requests.ts'
import {request, send, type Request, type Word} from '../step.ts'
import type {Cast, Steps} from '../cast.ts'

const PATTERNS = ['n*', '[cn][he]*']

function* subscriber(cast: Cast): Steps<string> {
  const subscribed = cast.any((name) => cast.isIdle(name) && cast.has(name, 'P'))
  return subscribed !== undefined && cast.random.chance(0.6) ? subscribed : yield* cast.free()
}

function subscription(cast: Cast, verb: string): Request {
  const kind = cast.random.pick(['', '', 'P', 'S'])
  const names = cast.some(1, 3, () => cast.random.pick<string>(kind === 'P' ? PATTERNS : CHANNELS))
  return {words: [kind + verb, ...names], replyCount: names.length}
}

export function* subscribe(cast: Cast): Steps {
  const client = yield* subscriber(cast)
  const after = cast.random.pick([[], [], [request('PING')], [request('GET', stringKey(cast))]])
  yield send(client, [...cast.some(1, 2, () => subscription(cast, 'SUBSCRIBE')), ...after])
}

export function* unsubscribe(cast: Cast): Steps {
  const client = yield* subscriber(cast)
  const fromAll = (kind: string): Request => {
    const count = Number(cast.field(client, `${kind.toLowerCase()}sub`))
    // The channels come in the order of a hash table.
    return {words: [`${kind}UNSUBSCRIBE`], ...(count > 1 && {replyCount: count, compare: 'type'})}
  }
  const requests = cast.random.chance(0.3) ? ['', 'P', 'S'].map(fromAll) : [subscription(cast, 'UNSUBSCRIBE')]
  yield send(client, [...requests, request('PING')])
}

/** A run of messages. A paced one is dense enough to fall into a short gap of a subscription. */
export function* messages(cast: Cast): Steps {
  const {random} = cast
  const client = yield* cast.free()
  const makers = random.pick([[publish], [publish], [script], [publish, script]])
  const requests = cast.some(2, 40, () => random.pick(makers)(cast, client, random.pick(TAGS)))
  yield send(client, requests, random.chance(0.6) ? {delivery: 'paced'} : {})
}

export function* notifications(cast: Cast): Steps {
  const {random, database} = cast
  const classes = random.pick(['KEA', 'KEA', 'KA', 'Egx$', 'Klzt', ''])
  yield send(yield* cast.admin(), [request('CONFIG', 'SET', 'notify-keyspace-events', classes)])
  const words = random.pick([
    ['PSUBSCRIBE', `__key*@${database}__:*`],
    ['PSUBSCRIBE', `__keyspace@${database}__:${random.pick(TAGS)}*`],
    ['SUBSCRIBE', `__keyevent@${database}__:${random.pick(['expired', 'set', 'del'])}`],
  ])
  yield send(yield* subscriber(cast), [{words}])
}

export function* track(cast: Cast): Steps {
  const {random} = cast
  const isRedirected = random.chance(0.3) && !cast.allows('client-id')
  const fits = (name: string): boolean =>
    cast.isFree(name) && !cast.member(name).hasTracked && (isRedirected || cast.field(name, 'resp') === '3')
  const client = cast.any(fits) ?? (yield* cast.join(3))
  const member = cast.member(client)
  const mode = random.pick([[], [], [], ['OPTIN'], ['OPTOUT'], ['BCAST', 'PREFIX', random.pick(['{', ...TAGS])]])
  // With BCAST, Valkey applies NOLOOP to a key's last writer in a turn, and not to scripts. That depends on the cuts.
  const options: Word[] = [...mode, ...(random.chance(0.25) && mode[0] !== 'BCAST' ? ['NOLOOP'] : [])]
  if (isRedirected) {
    const listener = (member.listener = yield* cast.join())
    cast.member(listener).isReserved = true
    yield send(listener, [{words: ['CLIENT', 'ID'], compare: 'type'}, request('SUBSCRIBE', INVALIDATION_CHANNEL)])
    options.push('REDIRECT', {idOf: listener})
  }
  member.hasTracked = true
  for (const name of [client, member.listener ?? client]) cast.member(name).getsBroadcasts = mode[0] === 'BCAST'
  yield send(client, [request('CLIENT', 'TRACKING', 'ON', ...options), request('GET', stringKey(cast))])
}

/** A tracking client reads keys, and changes some of them itself. */
export function* cachedReads(cast: Cast): Steps {
  const {random} = cast
  const client = cast.any((name) => cast.isFree(name) && cast.has(name, 't'))
  if (client === undefined) return yield* track(cast)
  if (random.chance(0.05)) return yield send(client, [request('CLIENT', 'TRACKING', 'OFF')])
  const read = (): Request[] => {
    const key = stringKey(cast)
    const choice = request('CLIENT', 'CACHING', random.pick(['YES', 'NO']))
    const [get, set] = [request('GET', key), request('SET', key, value(cast, client))]
    return random.pick([
      [get],
      [get],
      [choice, get],
      [set, get],
      [get, set],
      [request('INCR', `${cast.member(client).tag}n`), get, set],
    ])
  }
  yield send(client, cast.some(1, 6, read))
}
