/**
 * Digests of strings: DIGEST, and the conditions IFDEQ and IFDNE of SET and DELEX. A large string is hashed in steps,
 * while its key is parked.
 */
import {EVENT_GENERIC} from '../../storage/changes/events.ts'
import {ERR_WRONG_TYPE} from '../../execution/context.ts'
import {startSteps, type JobContext, type ReplyHead, type Steps} from '../../execution/running/generator-job.ts'
import {LockedKey} from '../../execution/running/locked-key.ts'
import {pageView, valueLength, valueOffset} from '../../storage/keyspace/node.ts'
import {keyWithValue, notifySet, setLarge, takesSteps, type LongSet} from './jobs-value.ts'
import {isString} from './string-access.ts'
import {Xxh3} from './xxh3.ts'
import {stringBytes} from '../../storage/types/string/string-store.ts'
import type {Context} from '../../execution/context.ts'

const DIGEST_CHARS = 16
/** The bytes that are hashed in one step, and the cost of that. */
const STEP_BYTES = 32 * 1024
const STEP_COST = 128

export interface DigestCondition {
  /** In lower case. */
  readonly digest: string
  /** IFDEQ, not IFDNE. */
  readonly isEqual: boolean
}

export function digest(c: Context): void {
  const node = c.lookupRead(1)
  if (node === 0) return c.out.null()
  if (!isString(c, node)) return c.fail(ERR_WRONG_TYPE)
  const key = new LockedKey(c, 1)
  startSteps(c, {isReadOnly: true}, () => giveDigest(key))
}

function* giveDigest(key: LockedKey): Steps<ReplyHead> {
  const found = yield* digestOf(key)
  return (out) => (found === null ? out.null() : out.bulkString(found))
}

/**
 * Argument `i` is the digest, behind IFDEQ or IFDNE. Null if the error is written. Like Redis, it checks only the
 * length.
 */
export function readCondition(c: Context, i: number): DigestCondition | null {
  if (c.request.len[i] === DIGEST_CHARS) return {digest: c.latin1(i).toLowerCase(), isEqual: c.is(i - 1, 'IFDEQ')}
  c.fail(`ERR must be exactly ${DIGEST_CHARS} hexadecimal characters`)
  return null
}

/** DELEX of a key that is a string. */
export function deleteIfDigest(c: Context, condition: DigestCondition): void {
  const key = new LockedKey(c, 1)
  startSteps(c, {isReadOnly: false}, () => deleteIfMet(key, condition))
}

function* deleteIfMet(key: LockedKey, condition: DigestCondition): Steps<ReplyHead> {
  const isMet = yield* meets(key, condition)
  const node = key.find()
  if (!isMet || node === 0) return (out) => out.integer(0)
  key.effects.delete(key.change.bucket, node)
  key.notify(EVENT_GENERIC, 'del')
  return (out) => out.integer(1)
}

/** SET of a key that is a string. `isOldWanted`: with GET. */
export function setIfDigest(c: Context, condition: DigestCondition, how: LongSet, isOldWanted: boolean): void {
  const key = keyWithValue(c, how)
  const isLarge = takesSteps(c, key.change.valueLen)
  startSteps(c, {isReadOnly: false}, (job) => setIfMet(job, key, condition, {how, isOldWanted, isLarge}))
}

function* setIfMet(
  job: JobContext,
  key: LockedKey,
  condition: DigestCondition,
  {how, isOldWanted, isLarge}: {how: LongSet; isOldWanted: boolean; isLarge: boolean},
): Steps {
  const {out} = job
  const isMet = yield* meets(key, condition)
  const node = key.find()
  if (isOldWanted && node !== 0) out.bulkBuffer(stringBytes(key.effects.keyspace.memory, node))
  else if (isOldWanted || !isMet) out.null()
  else out.ok()
  if (!isMet) return
  if (isLarge) return yield* setLarge(job, key, how)
  key.effects.apply(key.change)
  notifySet(key, how)
}

function* meets(key: LockedKey, condition: DigestCondition): Steps<boolean> {
  return ((yield* digestOf(key)) === condition.digest) === condition.isEqual
}

/** Null if the key is gone: a command without keys, such as SCAN, has found it expired and deleted it. */
function* digestOf(key: LockedKey): Steps<string | null> {
  const {memory} = key.effects.keyspace
  let hash: Xxh3 | undefined
  for (let node = key.find(); node !== 0; node = key.find()) {
    hash ??= new Xxh3(valueLength(memory, node))
    const [view, from] = [pageView(memory, node), valueOffset(memory, node)]
    if (!hash.advance(view, from, STEP_BYTES)) return hash.finish(view, from)
    yield STEP_COST
  }
  return null
}
