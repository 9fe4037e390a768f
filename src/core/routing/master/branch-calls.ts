/** Runs the calls of a transaction on a master: in its branch, or as a peek that holds nothing. */
import {keyBucket} from '../../../base/crc16.ts'
import {CROSSING_VALUE_BYTES_MAX} from '../../../constants.ts'
import {fenceError, hasFence} from '../../execution/admission/fences.ts'
import {writeRefusal} from '../../execution/admission/redirects.ts'
import {FORMS_KEYS, IS_DENY_OOM, IS_WRITE, type Command} from '../../execution/command/command.ts'
import {ERR_OUT_OF_MEMORY, type Context} from '../../execution/context.ts'
import {TO_CLUSTER_PORT, encodeFrame} from '../../execution/pubsub/message.ts'
import {
  CHECKS_CLOCK,
  CLOCK_TOLERANCE_MS,
  IGNORES_ROOM,
  MAY_WRITE,
  NEEDS_ROOM,
  type Setback,
  ERR_BUNDLE,
  OF_BUNDLE,
} from '../branch-protocol.ts'
import type {UncommittedMessages} from '../../execution/pubsub/pubsub.ts'
import type {Steps} from '../../execution/running/generator-job.ts'
import type {Session} from '../../execution/session/session.ts'
import type {Job} from '../../execution/waiting/parking.ts'

const ERR_LARGE_VALUE = `ERR a value of more than ${CROSSING_VALUE_BYTES_MAX / 2 ** 20} MB cannot go to another bucket. Nothing was changed: give the keys one hash tag`
const SIZE_SAMPLES = 16

/** What HOLD or PEEK has said about the calls that follow it. */
export interface CallMode {
  readonly database: number
  readonly flags: number
  /** The transaction's time, in Unix ms. */
  readonly now: number
}

/** True if the transaction cannot see these buckets as they were at its time. */
export function isLate({engine, effects}: Context, {flags, now}: CallMode, buckets: readonly number[]): boolean {
  if ((flags & CHECKS_CLOCK) !== 0 && Math.abs(engine.now - now) > CLOCK_TOLERANCE_MS) return true
  return now > 0 && buckets.some((bucket) => effects.expiredUpTo[bucket]! > now)
}

/** Why a call cannot run in this branch, as a setback or an error. Null if it can. */
export function callProblem(c: Context, command: Command, {database, flags}: CallMode): string | null {
  const {engine, request, keyspace, bucket} = c
  const {eviction} = engine
  const fenced = hasFence(engine) ? fenceError(engine, database, {command, request}) : null
  if (fenced !== null) return fenced
  const needsRoom = (flags & (NEEDS_ROOM | IGNORES_ROOM)) === NEEDS_ROOM && (command.bits & IS_DENY_OOM) !== 0
  if (needsRoom && !eviction.makeRoom(c.tag)) return ERR_OUT_OF_MEMORY
  if ((flags & OF_BUNDLE) !== 0 && engine.blocking.keyCount + engine.commits.sleepers.keyCount > 0) {
    const name = c.latin1(1)
    if (engine.blocking.isWaitedFor(name) || engine.commits.sleepers.isWaitedFor(name)) return ERR_BUNDLE
  }
  if (command.fullName === 'dump') {
    const {buf, off, len} = request
    const node = keyspace.find(bucket, keyspace.hash(buf, off[1]!, len[1]!), buf, off[1]!, len[1]!)
    if (node !== 0 && keyspace.bytesWithIndexes(node, SIZE_SAMPLES) > CROSSING_VALUE_BYTES_MAX) return ERR_LARGE_VALUE
  }
  return (flags & MAY_WRITE) !== 0 && (command.bits & IS_WRITE) !== 0 ? writeRefusal(engine, bucket) : null
}

/** Why a peek cannot read the request's keys, or null if none has changed since this ticket. */
export function peekProblem({engine, effects, request}: Context, command: Command, ticket: number): Setback | null {
  const {roles, parking, keyspace} = engine
  const {buf, off, len} = request
  const last = command.lastKeyOf(request)
  let problem: Setback | null = null
  if (command.firstKey === 0 || (command.bits & FORMS_KEYS) !== 0) return 'held'
  for (let i = command.firstKeyOf(request); i <= last; i = command.nextKey(i, last)) {
    const bucket = keyBucket(buf, off[i]!, len[i]!)
    if (!roles.isServing(bucket)) return 'away'
    // Only changes that somebody listens to get a ticket.
    if (!parking.isFree(bucket) || effects.listener(bucket) === null) return 'held'
    if (effects.ticketOf[bucket]! < ticket) continue
    if (effects.ticketOfKey(bucket, keyspace.hash(buf, off[i]!, len[i]!)) >= ticket) problem = 'changed'
  }
  return problem
}

/** Runs `work` while the session looks like one in a transaction on that database, so that nothing blocks. */
export function asCall(session: Session, {database}: CallMode, work: () => void): void {
  const selected = session.database
  session.database = database
  session.inTransaction = true
  try {
    work()
  } finally {
    session.inTransaction = false
    session.database = selected
  }
}

/** The steps of a call's job. It is cancelled in the draft, because that is where it has made its changes. */
export function* jobSteps(job: Job, budget: number, inDraft: (work: () => void) => void): Steps {
  try {
    while (!job.isDone) {
      yield budget
      inDraft(() => job.step(budget))
    }
  } finally {
    if (!job.isDone) inDraft(() => job.cancel?.())
  }
}

/** Removes the messages that other nodes may have subscribers for, and returns their frames. The home sends them. */
export function takeRelayed(held: UncommittedMessages): Buffer | null {
  if (held.messages.length === 0) return null
  const relayed = held.messages.filter(({audience}) => audience < TO_CLUSTER_PORT)
  held.messages = held.messages.filter(({audience}) => audience >= TO_CLUSTER_PORT)
  return relayed.length === 0 ? null : Buffer.concat(relayed.map(encodeFrame))
}
