/**
 * DBSIZE, SCAN, KEYS, RANDOMKEY, WAIT and WAITAOF on the spread database. The client's node asks the masters, and adds
 * up their answers. From feature level 10 on, those that must see one moment are transactions
 * (routing/crossing/whole-plans.ts).
 */
import {BUCKET_COUNT} from '../../../../constants.ts'
import {ERR_NO_MASTER} from '../../../../protocol/kvbatch.ts'
import {arrayElements, isErrorReply} from '../../../../resp/reply-elements.ts'
import {bucketOfEachMaster, takeCensus} from '../../../execution/sizes/census.ts'
import {POSITIONS, cursorBucket, spreadCursor} from '../../../execution/database/spread-cursor.ts'
import {givenCursor, scanOptions} from '../../generic/scan-options.ts'
import {epochOf} from './scan.ts'
import type {CommandPort, Context} from '../../../execution/context.ts'
import type {LateReply} from '../../../execution/waiting/waits.ts'

/** Keys that one step of KEYS, and of RANDOMKEY, looks at. */
const KEYS_COUNT = 4096
const RANDOM_COUNT = 16
/** The most steps of a walk that are sent together. */
const STEPS_AT_ONCE = 32

/** Defers the reply. Writes the error and returns null if this engine cannot forward requests to masters. */
export function deferToMasters(c: Context): LateReply | null {
  if (c.engine.databases.forwarding !== null) return c.defer()
  c.fail(ERR_NO_MASTER)
  return null
}

/** Answers with the reply of a transaction. Returns false if the cluster has none yet. */
function atOneMoment(
  {engine, session}: Pick<Context, 'engine' | 'session'>,
  args: (string | Buffer)[],
  answer: LateReply,
): boolean {
  const {forwarding, hasCommits} = engine.databases
  if (hasCommits) forwarding!.transact(session, args, (reply) => answer((out) => out.raw(reply)))
  return hasCommits
}

export function spreadSize(c: Context): void {
  const answer = deferToMasters(c)
  if (answer === null || atOneMoment(c, ['DBSIZE'], answer)) return
  takeCensus(c.engine, c.session.database, false, (census) =>
    answer((out) => (typeof census === 'string' ? out.error(census) : out.integer(census.keys))),
  )
}

/** One call asks master after master until COUNT is used up, so a small database comes in one reply, as from Redis. */
export function spreadScan(c: Context): void {
  const cursor = givenCursor(c, 1)
  const options = Number.isNaN(cursor) ? null : scanOptions(c, 2)
  const answer = options && deferToMasters(c)
  if (!answer) return
  const found: Buffer[] = []
  const words = Array.from({length: c.argc - 2}, (_, i) => c.copy(2 + i))
  walk(c, answer, words, {cursor, count: options.count}, (keys, next, left) => {
    found.push(...keys)
    if (next !== 0 && left > 0) return {cursor: next, count: left}
    answer((out) => {
      out.array(2)
      out.bulkString(String(next))
      out.array(found.length)
      for (const key of found) out.raw(key)
    })
    return null
  })
}

/** A scan returns a key twice if its bucket moves meanwhile, so the names are gathered in a set. */
export function spreadKeys(c: Context): void {
  const answer = deferToMasters(c)
  if (answer === null || atOneMoment(c, ['KEYS', c.copy(1)], answer)) return
  const names = new Set<string>()
  walk(c, answer, ['MATCH', c.copy(1)], {cursor: 0, count: KEYS_COUNT}, (keys, next) => {
    for (const key of keys) names.add(key.toString('latin1'))
    if (next !== 0) return {cursor: next, count: KEYS_COUNT}
    answer((out) => {
      out.array(names.size)
      for (const name of names) out.raw(Buffer.from(name, 'latin1'))
    })
    return null
  })
}

/**
 * Scans from a random position to the end, and then from the start, until it finds keys. It can miss a key that is
 * being renamed, so a transaction confirms that there is none.
 */
export function spreadRandomKey(c: Context): void {
  const answer = deferToMasters(c)
  if (answer === null) return
  const {engine, session} = c
  const below = (count: number): number => Math.floor(engine.chance() * count)
  const bucket = below(BUCKET_COUNT)
  let laps = 0
  const cursor = spreadCursor(bucket, below(POSITIONS), epochOf(c, bucket))
  walk(c, answer, [], {cursor, count: RANDOM_COUNT}, (keys, next) => {
    if (keys.length === 0 && (next !== 0 || ++laps < 2)) return {cursor: next, count: RANDOM_COUNT}
    if (keys.length === 0 && atOneMoment({engine, session}, ['RANDOMKEY'], answer)) return null
    answer((out) => (keys.length === 0 ? out.null() : out.raw(keys[below(keys.length)]!)))
    return null
  })
}

interface Step {
  readonly cursor: number
  readonly count: number
}

/**
 * Sends DBSCAN after DBSCAN. `take` gets the reply of each, with its keys in RESP, and returns the next step or null.
 * An error is the command's answer.
 *
 * A step ends where the next bucket has another master. If the steps use little of their COUNT, several of the next
 * ones are sent together.
 */
function walk(
  {engine, session}: Context,
  answer: LateReply,
  options: readonly (string | Buffer)[],
  first: Step,
  take: (keys: readonly Buffer[], next: number, left: number) => Step | null,
): void {
  const {database} = session
  let [stepCount, usedCount] = [0, 0]
  const send = (step: Step): void => {
    const width = Math.min(STEPS_AT_ONCE, 4 * stepCount, Math.floor((step.count * stepCount) / (usedCount + 1)))
    const cursors = [step.cursor, ...nextStarts(engine, cursorBucket(step.cursor), width - 1)]
    const replies: Buffer[] = []
    let owed = cursors.length
    for (const [i, cursor] of cursors.entries()) {
      const keep = (reply: Buffer): void => {
        replies[i] = reply
        if (--owed === 0) read(step, cursors, replies)
      }
      const words = ['DBSCAN', `${cursor}`, ...options, 'COUNT', `${step.count}`]
      engine.databases.forwarding!.ask(database, words, keep, cursorBucket(cursor))
    }
  }
  const read = (sent: Step, cursors: readonly number[], replies: readonly Buffer[]): void => {
    let step: Step | null = sent
    for (let i = 0; i < cursors.length && cursorBucket(cursors[i]!) === cursorBucket(step.cursor); i++) {
      const reply = replies[i]!
      if (isErrorReply(reply)) return answer((out) => out.raw(reply))
      const [next, keys, left] = arrayElements(reply)
      const used = sent.count - Number(left!.toString('latin1', 1))
      stepCount++
      usedCount += used
      step = take(
        arrayElements(keys!),
        Number(next!.toString('latin1').split('\r\n')[1]),
        Math.max(0, step.count - used),
      )
      if (step === null) return
    }
    if (!session.isGone) send(step)
  }
  send(first)
}

/** Cursors for the first `count` buckets after this one whose master is not that of the bucket before. */
function nextStarts({cluster}: CommandPort, after: number, count: number): number[] {
  const master = cluster?.map.master ?? []
  const cursors: number[] = []
  for (let bucket = after + 1; bucket < master.length && cursors.length < count; bucket++)
    if (master[bucket] !== master[bucket - 1]) cursors.push(spreadCursor(bucket, 0, 0))
  return cursors
}

/**
 * For WAIT and WAITAOF: asks each master to wait for its own buckets, and replies with the lowest counts. False if the
 * caller must instead wait for this node's buckets.
 */
export function waitsOnMasters(c: Context): boolean {
  const {engine, session} = c
  const {forwarding} = engine.databases
  if (!c.database?.isSpread || forwarding === null || session.entryNode !== '' || session.inTransaction) return false
  const answer = c.defer()
  const args = Array.from({length: c.argc}, (_, i) => c.copy(i))
  const buckets = bucketOfEachMaster(engine)
  const replies: Buffer[] = []
  const take = (reply: Buffer): void => {
    if (replies.push(reply) === buckets.length) answer((out) => out.raw(replies.find(isErrorReply) ?? lowest(replies)))
  }
  for (const bucket of buckets) forwarding.ask(session.database, args, take, bucket)
  return true
}

/** The replies have one shape, and differ only in their integers. */
function lowest(replies: readonly Buffer[]): Buffer {
  const texts = replies.map((reply) => reply.toString('latin1'))
  const counts = texts.map((text) => Array.from(text.matchAll(/:(\d+)/g), ([, digits]) => Number(digits)))
  let i = -1
  return Buffer.from(texts[0]!.replace(/:\d+/g, () => (i++, `:${Math.min(...counts.map((some) => some[i]!))}`)))
}
