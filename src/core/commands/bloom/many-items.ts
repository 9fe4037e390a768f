/**
 * Runs a command that adds or tests several items. One item can take thousands of bits, so the bits decide whether the
 * command takes steps. A long add changes the filter in place, with an undo log: a copy might not fit in memory.
 */
import {copyRequest} from '../../../resp/request.ts'
import {Context} from '../../execution/context.ts'
import {startSteps, type ReplyHead, type Steps} from '../../execution/running/generator-job.ts'
import {LockedKey} from '../../execution/running/locked-key.ts'
import {UndoLog} from '../../storage/changes/undo-log.ts'
import {EVENT_MODULE} from '../../storage/changes/events.ts'
import {longChange} from '../shared/long-change.ts'
import {probe} from './bloom-access.ts'

const BITS_AT_ONCE_MAX = 4000
const BITS_PER_COST = 8
/** Setting a bit costs as much as testing this many: it is recorded, and may need a new page. */
const ADD_FACTOR = 4
const BITS_PER_SLICE = 512
/** This bounds the time for which a bucket's writes wait, and the memory of the records and the undo log. */
const BITS_MAX = 50_000_000
const ERR_TOO_MANY = 'ERR too many items for one command on this filter: send this item and the following ones again'

/** A string is an error, which ends the reply, as in Redis. */
export type ItemResult = boolean | string

export interface ItemWork {
  /** The first argument that is an item. */
  readonly first: number
  readonly adds: boolean
  /** About how many bits each item takes. */
  readonly bitsPerItem: number
  readonly each: (c: Context, i: number) => ItemResult
}

/** The caller must have opened the filter. */
export function runItems(c: Context, work: ItemWork): void {
  if ((c.argc - work.first) * work.bitsPerItem > BITS_AT_ONCE_MAX) return startItems(c, work)
  const results: ItemResult[] = []
  c.effects.beginParts(c.bucket)
  runSlice(c, work, results, Infinity)
  c.effects.endParts()
  finish(c, work, results)(c.out)
}

function isDone({argc}: Context, {first}: ItemWork, results: readonly ItemResult[]): boolean {
  return first + results.length === argc || typeof results.at(-1) === 'string'
}

/** Processes items until they have cost `bitsMax` bits. Returns the bits spent. */
function runSlice(c: Context, work: ItemWork, results: ItemResult[], bitsMax: number): number {
  let bits = 0
  for (; bits < bitsMax && !isDone(c, work, results); bits += c.node === 0 ? 1 : probe.bitsPerItem)
    results.push(work.each(c, work.first + results.length))
  return bits
}

function finish(c: Context, {adds}: ItemWork, results: readonly ItemResult[]): ReplyHead {
  if (adds && results.includes(true)) c.notify(EVENT_MODULE, 'bf.add')
  return (out) => {
    out.array(results.length)
    for (const result of results) {
      if (typeof result === 'string') out.error(result)
      else out.boolean(result)
    }
  }
}

function startItems(c: Context, work: ItemWork): void {
  const {engine, effects, session, bucket, hash, request} = c
  const key = new LockedKey(c, 1)
  const own = Object.assign(new Context(engine, effects), {session, bucket, hash, request: copyRequest(request)})
  startSteps(c, {isReadOnly: !work.adds}, () => itemsInSteps(own, key, work))
}

function* itemsInSteps(c: Context, key: LockedKey, work: ItemWork): Steps<ReplyHead> {
  const results: ItemResult[] = []
  // A script has an undo log already.
  const undo = work.adds && !c.effects.isTentative ? new UndoLog(c.keyspace, () => undefined) : null
  const steps = slices(c, key, work, results, undo)
  yield* work.adds ? longChange(key, steps, {commit: () => undo?.commit(), undo: () => undo?.rollBack()}) : steps
  return finish(c, work, results)
}

function* slices(c: Context, key: LockedKey, work: ItemWork, results: ItemResult[], undo: UndoLog | null): Steps {
  for (let total = 0; !isDone(c, work, results);) {
    if (total > BITS_MAX && !c.session.isOfOtherServer) return void results.push(ERR_TOO_MANY)
    c.node = key.find()
    if (c.node !== 0) probe.open(c)
    undo?.resume()
    if (undo !== null) c.effects.useUndo(undo)
    const bits = runSlice(c, work, results, BITS_PER_SLICE)
    if (undo !== null) c.effects.useUndo(null)
    total += bits
    yield ((work.adds ? ADD_FACTOR : 1) * bits) / BITS_PER_COST
  }
}
