/** The plan of each command (plan.ts). Scripts and transactions are made of these. */
import {KEY_BYTES_MAX} from '../../../constants.ts'
import {isErrorReply} from '../../../resp/reply-elements.ts'
import {IS_DENY_OOM, RUNS_SCRIPT, USES_DATABASE} from '../../execution/command/command.ts'
import {ERR_SYNTAX, ERR_TOO_LONG} from '../../execution/context.ts'
import {triplesProblem} from '../../execution/database/json-syntax.ts'
import {isSplit, spreadBucketOf} from '../../execution/database/spread-buckets.ts'
import {Refusal} from '../../execution/script/shebang.ts'
import {MANY_BUCKETS, NO_BUCKET, type QueuedCommand} from '../../execution/session/session.ts'
import {splitRequest} from '../spread/split.ts'
import {onCopies, rename, runOnCopies} from './copies.ts'
import {
  OK_REPLY,
  ONE,
  ZERO,
  bucketOfKey,
  callOf,
  errorReply,
  isWord,
  keyPlacesOf,
  onKey,
  wordsOf,
  type Call,
  type Plan,
  type Planner,
  type Step,
} from './plan.ts'
import {FIRST_KEY_POPS, popFirst, readStreams} from './pops.ts'
import {sort} from './sort-plan.ts'
import {WHOLE_PLANS} from './whole-plans.ts'
import {migrate} from './migrate-plan.ts'
import {MOVE_PLANS} from './move-plans.ts'

const KEPT_ARGUMENTS_MIN = 1000

type MakePlan = (p: Planner, queued: QueuedCommand) => Plan

const PLANS: Readonly<Record<string, MakePlan>> = {
  ...Object.fromEntries(FIRST_KEY_POPS.map((name) => [name, popFirst])),
  ...MOVE_PLANS,
  rename,
  renamenx: rename,
  msetnx: setIfAll,
  msetex: setIfAll,
  'json.mset': setDocuments,
  xread: readStreams,
  xreadgroup: readStreams,
  migrate,
  sort,
  sort_ro: sort,
}

/** Null if the command needs a plan. With `masters`, an MGET has one call for each master, which only a peek takes. */
export function stepOf(p: Planner, queued: QueuedCommand, masters?: ArrayLike<number>): Step | null {
  if (masters !== undefined || queued.request.argc < KEPT_ARGUMENTS_MIN) return newStep(p, queued, masters)
  return p.largeSteps.getOrInsertComputed(queued, () => newStep(p, queued))
}

function newStep(p: Planner, queued: QueuedCommand, masters?: ArrayLike<number>): Step | null {
  const {command, request} = queued
  const {bits, fullName} = command
  if ((bits & RUNS_SCRIPT) !== 0 || fullName in WHOLE_PLANS) return null
  // A later try would have lost its watches.
  if (fullName === 'unwatch') return {calls: [], merge: () => OK_REPLY}
  // The transaction's scripts run on this node.
  if (fullName === 'script|load') p.engine.scripting.keep(wordsOf(request)[2]!)
  const bucket = (bits & USES_DATABASE) === 0 ? NO_BUCKET : spreadBucketOf(command, request)
  if (bucket !== MANY_BUCKETS) return {calls: [{bucket: bucket < 0 ? p.home : bucket, request}], merge: ([one]) => one!}
  if ((bits & IS_DENY_OOM) !== 0 && hasLongKey(queued)) return {calls: [], merge: () => errorReply(ERR_TOO_LONG)}
  return isSplit(command) && fullName !== 'json.mset'
    ? splitStep(queued, fullName === 'mget' ? masters : undefined)
    : null
}

function splitStep({command, request}: QueuedCommand, masters?: ArrayLike<number>): Step {
  const {count, piece, merge} = splitRequest(command, request, masters)
  const calls = Array.from({length: count}, (_, i): Call => {
    const {bucket, requests} = piece(i)
    return {bucket, request: requests[0]!}
  })
  return {calls, merge: (replies) => merge(replies)[0]!}
}

function hasLongKey(queued: QueuedCommand): boolean {
  return keyPlacesOf(queued).some((i) => queued.request.len[i]! > KEY_BYTES_MAX)
}

/** For any command but a script. */
export function* planOf(p: Planner, queued: QueuedCommand, masters?: ArrayLike<number>): Plan {
  const step = stepOf(p, queued, masters)
  if (step !== null) return step.merge(yield {calls: step.calls, isLast: true})
  const {fullName} = queued.command
  return yield* (WHOLE_PLANS[fullName] ?? PLANS[fullName] ?? onCopies)(p, queued)
}

/** MSETNX, and MSETEX, which may ask for NX or XX. */
function* setIfAll(p: Planner, queued: QueuedCommand): Plan {
  const words = wordsOf(queued.request)
  const places = keyPlacesOf(queued)
  const isNx = queued.command.fullName === 'msetnx'
  if (isNx && words.length % 2 === 0) return errorReply("ERR wrong number of arguments for 'msetnx' command")
  if (places.at(-1)! + 1 === words.length) return errorReply(ERR_SYNTAX)
  const options = isNx ? ['NX'] : words.slice(places.at(-1)! + 2)
  const has = (word: string): boolean => options.some((one) => isWord(Buffer.from(one), word))
  const looks = has('NX') || has('XX') ? places.map((i) => ({...onKey('EXISTS', words[i]!), isQuiet: true})) : []
  const trial = callOf(p.home, ['MSETEX', '1', p.temporary(p.home), '', ...options])
  const [verdict, ...found] = yield {calls: [trial, ...looks]}
  if (isErrorReply(verdict!)) return verdict!
  if (found.some((one) => one.equals(has('NX') ? ONE : ZERO))) return ZERO
  const calls = Array.from(
    Map.groupBy(places, (i) => bucketOfKey(words[i]!)),
    ([bucket, own]) =>
      callOf(bucket, ['MSETEX', `${own.length}`, ...own.flatMap((i) => words.slice(i, i + 2)), ...options]),
  )
  yield {calls, isLast: true}
  return ONE
}

/** JSON.MSET changes nothing if one path fails. Among other commands it is therefore tried on copies first. */
function* setDocuments(p: Planner, queued: QueuedCommand): Plan {
  const problem = triplesProblem(queued.request)
  if (problem !== null) return errorReply(problem)
  if (!p.isAlone) {
    const trial = yield* runOnCopies(p, queued, p.home, () => true)
    if (isErrorReply(trial)) return trial
  }
  const error = (yield {calls: splitStep(queued).calls, isLast: true}).find(isErrorReply)
  if (error !== undefined) throw new Refusal(error.toString('latin1', 1, error.length - 2))
  return OK_REPLY
}
