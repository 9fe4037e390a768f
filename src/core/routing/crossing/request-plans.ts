/** The plans of what a client sends: one command, a script, or the queue of a transaction. */
import {keyBucket} from '../../../base/crc16.ts'
import {IS_DENY_OOM, MAY_REPLICATE, RUNS_SCRIPT, USES_DATABASE} from '../../execution/command/command.ts'
import {runAcross, type ScriptTries} from '../../execution/script-runner/crossing-script.ts'
import {IN_RESP3, MAY_LACK_ROOM, NEEDS_ROOM, OF_SCRIPT} from '../branch-protocol.ts'
import {planOf, stepOf} from './command-plans.ts'
import {arrayOf, keyPlacesOf, within, type Plan, type Planner, type Round, type Step} from './plan.ts'
import type {QueuedCommand} from '../../execution/session/session.ts'

export interface RequestPlanner extends Planner {
  readonly scripts: ScriptTries
}

/** `masters`: as for `stepOf`. */
export function commandPlan(p: RequestPlanner, queued: QueuedCommand, masters?: ArrayLike<number>): Plan {
  if ((queued.command.bits & RUNS_SCRIPT) !== 0) return scriptPlan(p, queued)
  const own = (queued.command.bits & IS_DENY_OOM) === 0 ? 0 : NEEDS_ROOM
  const flags = own | (p.proto === 3 ? IN_RESP3 : 0)
  return within(planOf(p, queued, masters), (round) => ({...round, flags: flags | (round.flags ?? 0)}))
}

/** Commands that follow each other and need only one round share it. */
export function* queuePlan(outer: RequestPlanner, queue: readonly QueuedCommand[], moreFlags: number): Plan {
  const p = {...outer, isAlone: false}
  const flags = moreFlags | NEEDS_ROOM | (p.proto === 3 ? IN_RESP3 : 0)
  const replies: Buffer[] = []
  const steps: Step[] = []
  // A command without keys cannot be undone, so it runs only when the watched keys and all known buckets are held.
  if (queue.some(isBeyondUndo)) yield {calls: [], holds: queue.flatMap(declaredBuckets)}
  for (const queued of queue) {
    const step = stepOf(p, queued)
    if (step !== null) steps.push(step)
    else {
      if (steps.length > 0) yield* runSteps(steps.splice(0), {isLast: false, flags}, replies)
      replies.push(yield* within(commandPlan(p, queued), (round) => ({...round, isLast: false})))
    }
  }
  yield* runSteps(steps, {isLast: true, flags}, replies)
  return arrayOf(replies)
}

/** Runs the steps as one round, and adds their replies. */
function* runSteps(steps: readonly Step[], round: Omit<Round, 'calls'>, replies: Buffer[]): Plan<void> {
  const results = yield {...round, calls: steps.flatMap(({calls}) => calls)}
  let at = 0
  for (const {calls, merge} of steps) replies.push(merge(results.slice(at, (at += calls.length))))
}

function isBeyondUndo({command: {bits, firstKey, spec}}: QueuedCommand): boolean {
  return firstKey === 0 && (bits & MAY_REPLICATE) === 0 && !spec.flags.includes('fast')
}

export function declaredBuckets(queued: QueuedCommand): number[] {
  const {buf, off, len} = queued.request
  return (queued.command.bits & USES_DATABASE) === 0
    ? []
    : keyPlacesOf(queued).map((i) => keyBucket(buf, off[i]!, len[i]!))
}

/** The script runs on this node, and each of its commands is a plan. It holds its declared keys from the first on. */
function* scriptPlan(outer: RequestPlanner, queued: QueuedCommand): Plan {
  const script = runAcross(outer.context, queued, outer.scripts)
  let holds = declaredBuckets(queued)
  try {
    let step = script.next()
    while (!step.done) {
      const {value} = step
      if ('wait' in value) {
        yield value
        step = script.next()
        continue
      }
      const flags = OF_SCRIPT | (value.proto === 3 ? IN_RESP3 : 0) | (value.needsRoom ? NEEDS_ROOM : 0)
      const plan = planOf({...outer, proto: value.proto, isAlone: false}, value)
      let rounds = 0
      const adapt = ({calls, isLast, takesAll = false, holds: more = [], flags: own = 0}: Round): Round => {
        // A script may catch the error of a command that has changed nothing.
        const isOneCall = rounds++ === 0 && isLast && calls.length === 1
        const added = (isOneCall ? MAY_LACK_ROOM : 0) | (own & ~NEEDS_ROOM)
        return {calls, takesAll, flags: flags | added, holds: [...holds, ...more]}
      }
      step = script.next(yield* within(plan, adapt))
      holds = []
    }
    return step.value
  } finally {
    script.return(undefined as never)
  }
}
