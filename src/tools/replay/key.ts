/**
 * Writes one key of a rebuilt bucket to a target, and reads it back to compare. The key's type knows the commands
 * (core/storage/types/foreign.ts), and this file sends them. Other keys are in flight at the same time.
 */
import {OTHER_TYPE} from '../../core/storage/types/foreign.ts'
import {NO_EXPIRY} from '../../datalog/rebuild/bucket-store.ts'
import type {Dialogue, ForeignServer, Written} from '../../core/storage/types/foreign.ts'
import type {RebuiltKey} from '../../datalog/rebuild/bucket-store.ts'
import type {ReplayTarget} from './target.ts'

/** Milliseconds by which an expiry may seem to differ where only PTTL tells it. */
const PTTL_TOLERANCE_MS = 5_000

/**
 * Creates the key, which must not be expired, on the target. `isFresh`: no part of it can exist there. Errors: as
 * `ReplayTarget.call`.
 */
export function writeKey(target: ReplayTarget, entry: RebuiltKey, isFresh: boolean): Promise<Written> {
  return hold(entry.type.foreign.write(entry, serverOf(target), isFresh), (request) => target.call(request, entry.key))
}

/** Counts what `writeKey` would write, and sends nothing. */
export function countKey(target: ReplayTarget, entry: RebuiltKey): Written {
  const dialogue = entry.type.foreign.write(entry, serverOf(target), true)
  for (;;) {
    const step = dialogue.next()
    if (step.done) return step.value
  }
}

/**
 * Compares the key with the target's, and describes the difference. Returns undefined if there is none; expiry during
 * the comparison is not a difference. `since`: when the replay began, in Unix ms. Data that had expired by then was not
 * written. Errors: as `ReplayTarget.call`.
 */
export async function differenceOf(
  target: ReplayTarget,
  entry: RebuiltKey,
  since: number,
): Promise<string | undefined> {
  const {type, key, expireAt} = entry
  const ask = (request: Request): Promise<unknown> => readOr(target, request, key)
  const {difference, isThere} = await hold(type.foreign.compare(entry, serverOf(target), since), ask)
  const found = difference ?? (isThere ? await expiryDifference(target, entry) : undefined)
  return expireAt <= Date.now() ? undefined : found
}

type Request = Parameters<ReplayTarget['call']>[0]

function serverOf({facts}: ReplayTarget): ForeignServer {
  return {hasFieldExpiry: facts.hasFieldExpiry, hasMemberExpiry: facts.hasMemberExpiry, now: Date.now}
}

/** Runs a dialogue: sends its requests one at a time, and passes each reply back to it. */
async function hold<Result>(dialogue: Dialogue<Result>, ask: (request: Request) => Promise<unknown>): Promise<Result> {
  let step = dialogue.next()
  while (!step.done) {
    step = await ask(step.value).then(
      (reply) => dialogue.next(reply),
      // Pass the error to the dialogue, because the type may expect it.
      (error: unknown) => dialogue.throw(error),
    )
  }
  return step.value
}

async function expiryDifference(target: ReplayTarget, {key, expireAt}: RebuiltKey): Promise<string | undefined> {
  const {hasExpireTime} = target.facts
  const reply = Number(await target.call([hasExpireTime ? 'PEXPIRETIME' : 'PTTL', key], key))
  if (reply === -2) return 'it is missing'
  if (reply === -1 || expireAt === NO_EXPIRY) {
    return reply === -1 && expireAt === NO_EXPIRY ? undefined : reply === -1 ? 'it does not expire' : 'it expires'
  }
  const isSame = hasExpireTime ? reply === expireAt : Math.abs(Date.now() + reply - expireAt) < PTTL_TOLERANCE_MS
  return isSame ? undefined : 'it expires at another time'
}

/** The reply; OTHER_TYPE where the key is of another type. Errors: as `ReplayTarget.call`. */
async function readOr(target: ReplayTarget, request: Request, key: Buffer): Promise<unknown> {
  try {
    return await target.call(request, key)
  } catch (error) {
    if (error instanceof Error && error.message.startsWith('WRONGTYPE')) return OTHER_TYPE
    throw error
  }
}

/** An estimate of the most bytes that are in flight while the key is written. */
export function weightOf({key, node, type}: RebuiltKey): number {
  return key.length + type.foreign.weight(node)
}
