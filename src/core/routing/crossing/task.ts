/** One request over several buckets, from its first try to its reply (crossing.ts). */
import {temporaryKey} from '../../../base/receipt-key.ts'
import {keyOfBucket} from '../../../protocol/migration.ts'
import {denial, userOf} from '../../execution/admission/guard.ts'
import {requestRefusal, spreadBucketOf, KEYLESS_BUCKET} from '../../execution/database/spread-buckets.ts'
import {NEEDS_ROOM, OF_BUNDLE} from '../branch-protocol.ts'
import {commandPlan, queuePlan, type RequestPlanner} from './request-plans.ts'
import type {Request} from '../../../resp/request.ts'
import type {Context} from '../../execution/context.ts'
import type {Databases} from '../../execution/database/databases.ts'
import type {ScriptTries} from '../../execution/script-runner/crossing-script.ts'
import type {QueuedCommand} from '../../execution/session/session.ts'
import type {ForwardingEngine} from '../host.ts'
import type {Plan, Planner} from './plan.ts'
import type {Sleep} from './pops.ts'

export interface CrossingRequest {
  /** One command, or the queue of a transaction. The requests have their own bytes. */
  commands: readonly QueuedCommand[]
  readonly isTransaction: boolean
  /** True if the commands are a pipeline, which runs as if it were a transaction (bundled.ts). */
  readonly isBundle?: boolean
  readonly database: number
  /** True if CLIENT CACHING applies to the request. */
  readonly isExcepted: boolean
  /** The error that the request gets instead of running. */
  readonly refusal?: string | null
  /** True if a command of this node has made the request, and is counted in its place. */
  readonly isOwn?: boolean
}

/** For a request that has not been through this node's engine. */
export function uncheckedRequest(databases: Databases, database: number, queued: QueuedCommand): CrossingRequest {
  const refusal = requestRefusal(databases, queued, spreadBucketOf(queued.command, queued.request))
  return {commands: [queued], isTransaction: false, database, isExcepted: false, refusal}
}

/** The state of the request that is being driven. */
export interface Task extends ScriptTries {
  readonly request: CrossingRequest
  readonly home: number
  /** The buckets of its declared keys, once they are needed, and those that a late try has used. */
  buckets: ReadonlySet<number> | null
  /** True if a try holds those buckets before it chooses its time. */
  holdsFirst: boolean
  /** True if it holds every bucket then. */
  takesAll: boolean
  /** Buckets that a try holds even before those, because they are slow to get. */
  readonly inWay: Set<number>
  /** Callbacks that run if the current try commits, such as one that drops the indexes after a FLUSHDB. */
  afterCommit: (() => void)[]
  readonly largeSteps: Planner['largeSteps']
  readonly mayWrite: boolean
  readonly sleep: Sleep | null
  /** Its age: Unix ms. The next two are monotonic ms. */
  readonly since: number
  readonly beganAt: number
  /** Since when it has found no master, and the revision of the cluster map then. */
  stuck: {readonly since: number; readonly revision: number} | null
  peekCount: number
  rephrased: Request | null
  state: 'busy' | 'woken' | 'asleep'
  hasSlept: boolean
  /** Ends a blocking request without a reply, as soon as it sleeps. */
  recalled: (() => void) | null
}

/** The plan for the task's next try. `context` is that of its client. */
export function planOfTask(context: Context, engine: ForwardingEngine, task: Task, mayPeek: boolean): Plan {
  const {session} = context
  const {commands, isTransaction, isBundle} = task.request
  let count = 0
  const planner: RequestPlanner = {
    engine,
    context,
    scripts: task,
    home: task.home,
    proto: session.proto,
    isAlone: true,
    largeSteps: task.largeSteps,
    afterCommit: (task.afterCommit = []),
    temporary: (bucket) => temporaryKey(keyOfBucket(bucket), count++),
    ...(task.sleep && {rephrase: (request) => (task.rephrased = request)}),
  }
  // Tracking records a call's keys under one bucket.
  const masters = mayPeek && session.tracking === null ? engine.cluster?.map.master : undefined
  const plan =
    isTransaction || isBundle
      ? queuePlan(planner, commands, isBundle ? OF_BUNDLE : 0)
      : commandPlan(planner, commands[0]!, masters)
  return task.holdsFirst ? afterHolding(task, plan) : plan
}

function* afterHolding({home, buckets, inWay, takesAll, mayWrite}: Task, plan: Plan): Plan {
  // Tries that hold everything queue for one bucket first. Otherwise each would get a part, and wound the others.
  if (takesAll) inWay.add(KEYLESS_BUCKET)
  if (inWay.size > 0) yield {calls: [], holds: inWay}
  yield {calls: [], holds: [home, ...buckets!], takesAll, flags: mayWrite ? NEEDS_ROOM : 0}
  return yield* plan
}

/** Why the client's user may not run the request, or null. The user may have changed since it was admitted. */
export function denialOf(c: Context, {commands, isTransaction, database}: CrossingRequest): string | null {
  if (userOf(c.engine, c.session).mayDoAll) return null
  let why: string | null = null
  for (const {command, request} of commands)
    why ??= denial(c, command, request, isTransaction ? 'multi' : 'toplevel', database)
  return why
}
