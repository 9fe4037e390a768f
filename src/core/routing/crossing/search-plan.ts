/**
 * A search inside a transaction or script. Every bucket is held, so each master's part has the transaction's own changes
 * and is of the same moment.
 */
import {isErrorReply} from '../../../resp/reply-elements.ts'
import {ReplyWriter} from '../../../resp/reply-writer.ts'
import {SPREAD_TAG} from '../../../base/spread.ts'
import {readPart} from '../../commands/search/fan-out.ts'
import {searchErrorText} from '../../commands/search/index-access.ts'
import {queryOf} from '../../commands/search/queries.ts'
import {withTimeout} from '../../commands/search/read-here.ts'
import {Context} from '../../execution/context.ts'
import {TryAgain} from '../../execution/script-runner/crossing-script.ts'
import {callOf, errorReply, holdAll, wordsOf, type Plan, type Planner} from './plan.ts'
import type {Work} from '../../../json/meter.ts'
import type {Part} from '../../../search/tasks/task.ts'
import type {QueuedCommand} from '../../execution/session/session.ts'

const STEP_COST = 5000

export function* search(p: Planner, queued: QueuedCommand): Plan {
  yield* holdAll()
  try {
    return yield* askAndAnswer(p, queued)
  } catch (error) {
    return errorReply(searchErrorText(error))
  }
}

function* askAndAnswer(p: Planner, queued: QueuedCommand): Plan {
  const {engine} = p
  const {shares} = engine.search
  const {upkeep, task, meter} = queryInSpread(p, queued)
  const words = [queued.command.fullName, ...wordsOf(queued.request).slice(2)]
  const calls = shares
    .byMaster(shares.rangesOf(upkeep), engine.cluster?.map)
    .map(({first, ranges}) => callOf(first, ['DBSEARCH', upkeep.id, ranges, ...words]))
  const parts: Part[] = []
  for (const reply of yield {calls}) {
    const part = isErrorReply(reply) ? null : yield* inSteps(p, readPart(reply, meter))
    if (part === null && !reply.toString('latin1', 1).startsWith('CLUSTERDOWN')) return reply
    // That master has not heard of the index yet.
    if (part === null || part.left !== '') throw new TryAgain(false)
    parts.push(part)
  }
  const out = Object.assign(new ReplyWriter(256), {proto: p.proto})
  yield* inSteps(p, withTimeout({engine, task}, task.answer(parts, out)))
  return out.buf.subarray(0, out.pos)
}

/** A transaction may begin with SELECT, which its session sees only afterwards. */
function queryInSpread({engine, context: {session}}: Planner, queued: QueuedCommand): ReturnType<typeof queryOf> {
  const selected = session.database
  const {command, request} = queued
  session.database = engine.databases.indexOf(SPREAD_TAG)
  try {
    return queryOf(Object.assign(new Context(engine, engine.effects), {session, command, request}))
  } finally {
    session.database = selected
  }
}

function* inSteps<Result>({engine}: Planner, work: Work<Result>): Plan<Result> {
  for (let cost = 0; ;) {
    const step = work.next()
    if (step.done === true) return step.value
    if ((cost += step.value) < STEP_COST) continue
    cost = 0
    yield {wait: (resume) => engine.databases.forwarding!.loop.after(1, resume)}
  }
}
