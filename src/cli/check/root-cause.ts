/**
 * Marks the problems that follow from another one, and puts the causes first. A person is shown only the causes. JSON
 * has all problems, because scripts look for their kinds.
 */
import type {Problem} from './problem.ts'

const OF_NO_MAJORITY = [
  ...['down', 'under-replicated', 'node-down', 'node-away', 'node-returning', 'no-link', 'no-answer', 'no-lease'],
  ...['not-admitted', 'log-not-in-step', 'log-incomplete', 'too-few-nodes', 'other-leader'],
]
const OF_MISSING_NODE = ['under-replicated', 'too-few-nodes']
/** By the kind of a cause: the kinds that follow from it. The first that applies counts. */
const EFFECTS: Readonly<Record<string, readonly string[]>> = {
  'no-leader': OF_NO_MAJORITY,
  'not-a-member': OF_NO_MAJORITY,
  'not-admitted': OF_NO_MAJORITY,
  down: OF_MISSING_NODE,
  'node-away': OF_MISSING_NODE,
  'node-down': ['too-few-nodes'],
  'no-answer': ['no-link'],
  'log-incomplete': ['log-not-in-step'],
}

export function byCause(problems: readonly Problem[]): Problem[] {
  const causes = Object.entries(EFFECTS).flatMap(([kind, effects]) =>
    // As a risk, `not-admitted` is about another node than the one that was asked.
    problems.filter((one) => one.kind === kind && (effects !== OF_NO_MAJORITY || one.severity === 'outage')),
  )
  const marked = problems.map((problem) => {
    const cause = causes.find((one) => one !== problem && EFFECTS[one.kind]!.includes(problem.kind))
    return cause ? {...problem, causedBy: cause.kind} : problem
  })
  const rank = ({severity, causedBy, kind}: Problem): number =>
    (causedBy ? 4 : 0) + (severity === 'risk' ? 2 : 0) + (kind === 'under-replicated' ? 1 : 0)
  return marked.sort((a, b) => rank(a) - rank(b))
}

export function rootCauses(problems: readonly Problem[]): Problem[] {
  return problems.filter(({causedBy}) => causedBy === undefined)
}
