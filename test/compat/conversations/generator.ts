/**
 * Draws a conversation, scene by scene. A scene is a few steps of random clients in whatever state earlier scenes have
 * left them, so features meet that no scene combines. Each seed uses only some of the topics, which lets the states of
 * those last longer.
 *
 * Every step must have one outcome on a single server, however its bytes are cut and however slow the machine is:
 *
 * - Only one client at a time uses shared keys. Clients that run beside it use their own.
 * - A short timeout or time to live ends within its step, and no request of that step can see it run.
 */
import {
  crowd,
  expiry,
  wholeDatabase,
  mutedReplies,
  partialRequest,
  pipeline,
  transaction,
  twoBuckets,
  watch,
} from './scenes/data.ts'
import {idleTimeout, kill, leave, quit, reset, sendAndClose} from './scenes/endings.ts'
import {cachedReads, messages, notifications, subscribe, track, unsubscribe} from './scenes/messages.ts'
import {block, jobs, push, unblock} from './scenes/queues.ts'
import {deleteUser, limitUser, lockUser, logIn, password} from './scenes/users.ts'
import {longPipeline, massDelete, replyLimit, slowSubscriber, subscriberLimit} from './scenes/volume.ts'
import {stringKey} from './requests.ts'
import {request, send} from './step.ts'
import type {Cast, Scene, Steps} from './cast.ts'

/** A scene is listed as often as it should be drawn. */
const BASICS: readonly Scene[] = [pipeline, pipeline, pipeline, crowd, expiry]
const TOPICS: readonly (readonly Scene[])[] = [
  [subscribe, subscribe, unsubscribe, messages, messages, messages],
  [block, block, block, push, push, push, jobs, unblock],
  [watch, watch, transaction, transaction, transaction],
  [track, cachedReads, cachedReads, cachedReads],
  [notifications],
  [leave, sendAndClose, sendAndClose, sendAndClose, quit],
  [kill, reset],
  [logIn, logIn, logIn, limitUser, lockUser, deleteUser],
  [password],
  [partialRequest, partialRequest, mutedReplies, twoBuckets, wholeDatabase],
]

/** These take a second or more. Every third seed has one of them, in turn. */
const SLOW: readonly Scene[] = [subscriberLimit, idleTimeout, longPipeline, slowSubscriber, replyLimit, massDelete]
const SLOW_EVERY = 3

export const SCENE_NAMES = [...new Set([...BASICS, ...TOPICS.flat(), ...SLOW])].map(({name}) => name)
export const SCENE_COUNT = 30
const CLIENTS_MAX = 8

/** The sequence has no end, so that a conversation can last as long as planned work does. */
export function* scenes(cast: Cast, seed: number): Generator<Scene, never> {
  const {random} = cast
  const topics = TOPICS.filter((_, i) => random.chance(0.4) || i === (seed - 1) % TOPICS.length)
  const choices = [...BASICS, ...topics.flat()]
  const slowAt = SCENE_COUNT / 2 + random.below(SCENE_COUNT / 3)
  for (let i = 0; ; i++) {
    if (i === slowAt && seed % SLOW_EVERY === 0) yield SLOW[(seed / SLOW_EVERY - 1) % SLOW.length]!
    else yield cast.states.size > CLIENTS_MAX ? leave : random.pick(choices)
  }
}

export function* opening(cast: Cast): Steps {
  for (const protocol of [2, 3]) yield* cast.join(protocol)
  yield* cast.work === 'none' ? cast.join() : silentClient(cast)
  yield* cast.join()
}

/** This client has no login and no settings, and stays silent through the planned work, as a pooled connection may. */
function* silentClient(cast: Cast): Steps {
  const client = yield* cast.connect()
  cast.member(client).isReserved = true
  yield send(client, [request('GET', stringKey(cast))])
}

/** Each client reads until the server closes, so that no surplus frame stays unseen. */
export function* closing(cast: Cast): Steps {
  for (const client of cast.all(() => true)) {
    cast.member(client).isReserved = false
    if (cast.isIdle(client)) yield send(client, [request('GET', stringKey(cast)), request('QUIT')])
    else yield send(client, [], {ending: 'half-close'})
  }
}
