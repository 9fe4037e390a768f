/**
 * Runs the commands that read an index, as jobs. A node that serves all buckets of the index does both halves of the
 * task itself. Any other asks the masters.
 */
import {Meter, type Work} from '../../../json/meter.ts'
import {ERR_NO_MASTER} from '../../../protocol/kvbatch.ts'
import {SearchError, excerpt} from '../../../search/arguments.ts'
import {startSteps, type JobContext, type ReplyHead, type Steps} from '../../execution/running/generator-job.ts'
import {QuerySpoiled} from '../../storage/search/frozen-keys.ts'
import {heldQuery, searchMasters, taskOfMaster, writePart} from './fan-out.ts'
import {
  ERR_INDEX_DENIED,
  indexNamed,
  mayUseIndex,
  ownerOfSession,
  searchErrorText,
  searchHandler,
  wordsOfRequest,
} from './index-access.ts'
import {coverageOf, readHere, withTimeout, type Reading} from './read-here.ts'
import {USUAL_DEFAULTS} from '../../../search/match/query-request.ts'
import {taskOf, wordsOfTask, type Asker} from './tasks.ts'
import type {Part} from '../../../search/tasks/task.ts'
import type {Command} from '../../execution/command/command.ts'
import type {Context} from '../../execution/context.ts'
import type {Handler} from '../../execution/handlers.ts'
import type {Session} from '../../execution/session/session.ts'
import type {Upkeep} from '../../storage/search/upkeep.ts'

const ERR_NEEDS_DATABASE = 'ERR a transaction or script can search only on the standalone port'
const ERR_KEEPS_CHANGING = 'TRYAGAIN The index or its buckets kept changing during the search'
/** After so many spoiled attempts the node asks itself as it would any master, which pauses between them. */
const ATTEMPTS_HERE = 3
const ATTEMPTS_MAX = 10

/** The job has no bucket, so it parks nothing. It gates its own reply. */
export function startSearchJob(c: Context, body: (job: JobContext) => Steps<ReplyHead | void>): void {
  const pace = c.session.inTransaction ? undefined : c.engine.search.pace
  startSteps(c, {isReadOnly: true, bucket: -1, isSearch: true, pace}, (job) => withErrorReply(job, body(job)))
}

function* withErrorReply(job: JobContext, steps: Steps<ReplyHead | void>): Steps<ReplyHead | void> {
  try {
    return yield* steps
  } catch (error) {
    const text = error instanceof QuerySpoiled ? ERR_NO_MASTER : searchErrorText(error)
    job.long.clear()
    return (out) => out.error(text)
  }
}

/** The command's error for an unknown index. Libraries match its text. */
function unknownIndex({fullName}: Command, name: string): string {
  if (fullName === 'ft.info') return 'Unknown index name'
  return fullName === 'ft.tagvals' ? 'Unknown Index name' : `${excerpt(name)}: no such index`
}

export const queryHandler: Handler = searchHandler((c, [name, ...args]) => {
  const {engine, session, command} = c
  const missing = unknownIndex(command, name!)
  const named = indexNamed(c, name!, missing)
  const words = wordsOfTask(engine, command.fullName, args)
  if (c.takesQuery !== null) {
    const meter = new Meter()
    return c.takesQuery(
      heldQuery({engine, upkeep: named, meter, task: taskOf({engine, session, upkeep: named, meter}, words)}, words),
    )
  }
  if (named.keys.onlyBucket < 0 && session.inTransaction) return c.fail(ERR_NEEDS_DATABASE)
  const owner = ownerOfSession(engine, session)
  const mayWait = !session.inTransaction
  const find = (): Upkeep => {
    const upkeep = engine.search.indexes.find(mayWait ? ownerOfSession(engine, session) : owner, name!)
    if (upkeep && mayUseIndex({engine, session, command}, upkeep.index.schema, 'read')) return upkeep
    throw new SearchError(upkeep ? ERR_INDEX_DENIED : missing)
  }
  startSearchJob(c, (job) => query({engine, job, mayWait}, {session}, find, words))
})

export function* query(
  {engine, job, mayWait}: Pick<Reading, 'engine' | 'job' | 'mayWait'>,
  asker: Pick<Asker, 'session' | 'resumed'>,
  find: () => Upkeep,
  words: readonly string[],
): Steps {
  for (let attempt = 1; attempt <= ATTEMPTS_MAX; attempt++) {
    const upkeep = find()
    const meter = new Meter()
    const reading = {engine, job, mayWait, upkeep, meter, task: taskOf({...asker, engine, upkeep, meter}, words)}
    try {
      return yield* runTask(reading, words, attempt <= ATTEMPTS_HERE)
    } catch (error) {
      if (!(error instanceof QuerySpoiled)) throw error
      job.long.clear()
    }
  }
  throw new SearchError(ERR_KEEPS_CHANGING)
}

export function* runTask(reading: Reading, words: readonly string[], mayRunHere: boolean): Steps {
  const {engine, upkeep, task, job} = reading
  const ranges = engine.search.shares.rangesOf(upkeep)
  const answer = (parts: readonly Part[]): Work => withTimeout(reading, task.answer(parts, job.out))
  if (!mayRunHere || coverageOf(engine, upkeep, ranges).left.length > 0)
    return yield* answer(yield* searchMasters(reading, words))
  yield* readHere(reading, ranges, (part, left) => {
    if (left.length > 0) throw new QuerySpoiled()
    return answer([part])
  })
}

/**
 * DBSEARCH, a master's part of a search. The client's node has already checked the user, and retries after CLUSTERDOWN.
 */
export function dbsearch(c: Context): void {
  const {engine, session} = c
  if (session.entryNode === '') return c.fail('ERR DBSEARCH is only for the nodes of the cluster')
  const [id, ranges, ...words] = wordsOfRequest(c)
  const upkeep = engine.search.indexes.all.find((one) => one.id === id)
  if (!upkeep) return c.out.error(ERR_NO_MASTER)
  const {mask, left} = coverageOf(engine, upkeep, ranges!)
  const refusal = left.map((bucket) => engine.parking.holderOf(bucket)?.refusal).find(Boolean)
  if (refusal || !mask.includes(1)) return c.out.error(refusal ?? ERR_NO_MASTER)
  const mayWait = !session.inTransaction
  // In a transaction the request comes with its client's protocol.
  c.out.proto = 2
  startSearchJob(c, (job) => answerNode({engine, job, upkeep, meter: new Meter(), mayWait}, session, ranges!, words))
}

function* answerNode(
  reading: Omit<Reading, 'task'>,
  session: Session,
  ranges: string,
  words: readonly string[],
): Steps {
  const {engine, job, upkeep, meter} = reading
  const task = taskOfMaster(words, (own) => taskOf({engine, session, upkeep, meter}, own, USUAL_DEFAULTS))
  yield* readHere({...reading, task}, ranges, (part, left) => writePart(job.out, part, left, meter))
}
