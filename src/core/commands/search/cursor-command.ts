/**
 * FT.CURSOR. It may arrive at any node, which asks the node that has the cursor. If that has given out its whole batch,
 * the client's node reads the next batch and takes the cursor over.
 */
import {ReplyWriter} from '../../../resp/reply-writer.ts'
import {Arguments, SearchError, excerpt} from '../../../search/arguments.ts'
import {userOf} from '../../execution/admission/guard.ts'
import {procedure} from '../../execution/cluster-wide/whole-cluster.ts'
import {cursorNotFound, nodeOfCursor, type CursorName, type NextBatch} from '../../execution/search/cursors.ts'
import {indexNamed, searchHandler} from './index-access.ts'
import {query, startSearchJob} from './queries.ts'
import type {CommandPort, Context} from '../../execution/context.ts'
import type {JobContext, Steps} from '../../execution/running/generator-job.ts'
import type {Session} from '../../execution/session/session.ts'
import type {Upkeep} from '../../storage/search/upkeep.ts'

interface CursorRequest extends CursorName {
  readonly isRead: boolean
  readonly count: number | null
  readonly proto: 2 | 3
}

/** A string is the reply. */
type Used = string | NextBatch

function useCursor({engine}: Pick<Context, 'engine'>, request: CursorRequest): Used {
  const {cursors} = engine.search
  const out = Object.assign(new ReplyWriter(256), {proto: request.proto})
  if (!request.isRead) cursors.delete(request, out)
  const next = request.isRead ? cursors.read(request, request.count, out) : null
  return next ?? out.buf.toString('latin1', 0, out.pos)
}

export const USE_CURSOR = procedure<CursorRequest, Used>('use-cursor', useCursor)

export const ftCursor = searchHandler((c, words) => {
  const {engine, session} = c
  const args = new Arguments(words, 'FT.CURSOR')
  const isRead = args.oneOf(['READ', 'DEL']) === 'READ'
  const name = args.text()
  const upkeep = indexNamed(c, name, `${excerpt(name)}: no such index`)
  const request = {
    id: args.integer(),
    user: userOf(engine, session).name,
    isRead,
    count: args.take('COUNT') ? args.integer(1) : null,
    proto: c.out.proto,
  }
  if (!args.isDone) throw args.unknown()
  startSearchJob(c, (job) => answer({engine, session, job, upkeep}, request))
})

function* answer(
  {engine, session, job, upkeep}: {engine: CommandPort; session: Session; job: JobContext; upkeep: Upkeep},
  request: CursorRequest,
): Steps {
  const used = yield* askHolder(engine, job, request)
  if (typeof used === 'string') return job.out.raw(Buffer.from(used, 'latin1'))
  const find = (): Upkeep => {
    if (upkeep.id === used.index && !upkeep.isDropped) return upkeep
    throw new SearchError(cursorNotFound(request.id))
  }
  yield* query({engine, job, mayWait: true}, {session, resumed: request}, find, used.words)
}

function* askHolder(engine: CommandPort, job: JobContext, request: CursorRequest): Steps<Used> {
  const peers = engine.calls.peers.filter(({index}) => index === nodeOfCursor(request.id))
  if (peers.length === 0 || engine.search.cursors.has(request.id)) return useCursor({engine}, request)
  const outcomes: {readonly results: readonly Used[]; readonly error: string | null}[] = []
  engine.calls.call(peers, USE_CURSOR, request, (outcome) => {
    outcomes.push(outcome)
    engine.host.requestWork()
  })
  yield* job.waitWhile(() => outcomes.length === 0)
  const [used] = outcomes[0]!.results
  if (used === undefined) throw new SearchError(outcomes[0]!.error ?? cursorNotFound(request.id))
  return used
}
