/**
 * A search inside a transaction or script. Every bucket is held, so each master's part has the transaction's own
 * changes and is of the same moment.
 */
import {SPREAD_TAG} from '../../../base/spread.ts'
import {ReplyWriter} from '../../../resp/reply-writer.ts'
import {Context} from '../../execution/context.ts'
import {TryAgain} from '../../execution/script-runner/crossing-script.ts'
import {callOf, holdAll, type Plan, type Planner} from './plan.ts'
import type {Work} from '../../../json/meter.ts'
import type {Handler} from '../../execution/handlers.ts'
import type {HeldQuery} from '../../execution/search/held-query.ts'
import type {QueuedCommand} from '../../execution/session/session.ts'

const STEP_COST = 5000

export function* search(p: Planner, queued: QueuedCommand): Plan {
  const out = Object.assign(new ReplyWriter(256), {proto: p.proto})
  yield* holdAll()
  for (let query = queryOf(p, queued, out); query !== null;) {
    const replies: Buffer[] = yield {calls: query.requests.map(({bucket, words}) => callOf(bucket, words))}
    const next = yield* inSteps(p, query.answer(replies, out))
    if (next === 'too early') throw new TryAgain(false)
    query = next
  }
  return out.buf.subarray(0, out.pos)
}

/** Null if the command has written an error instead. */
function queryOf(
  {engine, context: {session}}: Planner,
  {command, request}: QueuedCommand,
  out: ReplyWriter,
): HeldQuery | null {
  const {database} = session
  const c = Object.assign(new Context(engine, engine.effects), {session, command, request, out})
  let found: HeldQuery | null = null
  c.takesQuery = (query) => (found = query)
  // A transaction may begin with SELECT, which its session sees only afterwards.
  Object.assign(session, {database: engine.databases.indexOf(SPREAD_TAG), inTransaction: true})
  try {
    ;(command.run as Handler)(c)
  } finally {
    Object.assign(session, {database, inTransaction: false})
  }
  return found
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
