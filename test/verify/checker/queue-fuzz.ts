/**
 * Random small histories of a queue, judged by the checker and by trying every order. The checker looks at each answer
 * once, so it may miss what only several answers together rule out; what it calls wrong must be wrong.
 */
import {Prng} from '../../../src/base/prng.ts'
import {QueueChecker} from '../../../src/verify/checker/online-queues.ts'
import type {Finding, Operation} from '../../../src/verify/checker/history.ts'

type Draft = {-readonly [Field in keyof Operation]: Operation[Field]}
type State = readonly string[]

export interface QueueFuzzResult {
  good: number
  bad: number
  /** Wrong histories that the checker let pass. */
  missed: number
  /** Right ones that it called wrong. */
  readonly falseAlarms: (readonly Operation[])[]
}

export function fuzzQueues(count: number, seed: number): QueueFuzzResult {
  const random = new Prng(seed)
  const result: QueueFuzzResult = {good: 0, bad: 0, missed: 0, falseAlarms: []}
  for (let i = 0; i < count; i++) {
    const isInOrder = random.below(2) === 0
    const history = makeHistory(isInOrder, random)
    const isRight = canHaveHappened(history, isInOrder)
    const isAccepted = judge(history, random)
    result[isRight ? 'good' : 'bad']++
    if (isRight && !isAccepted) result.falseAlarms.push(history)
    if (!isRight && isAccepted) result.missed++
  }
  return result
}

function makeHistory(isInOrder: boolean, random: Prng): Operation[] {
  const drafts = Array.from({length: 2 + random.below(7)}, (): Draft => {
    const start = random.below(12_000) / 1_000
    const end = start + 0.001 + random.below(4_000) / 1_000
    return {rule: 'queue', key: 'k', kind: 'take', value: null, start, end, hasFailed: false, isInOrder}
  })
  const points = new Map(drafts.map((draft) => [draft, draft.start + random.below(1_000) / 1_000]))
  let state: State = []
  let pushed = 0
  for (const draft of [...drafts].sort((a, b) => points.get(a)! - points.get(b)!)) {
    const choice = random.below(6)
    const isLost = random.below(6) === 0
    if (choice < 3) {
      Object.assign(draft, {kind: 'push', value: `v${++pushed}`})
      if (!isLost || random.below(2) === 0) state = [...state, `v${pushed}`]
    } else if (choice < 5) {
      const at = isInOrder ? 0 : random.below(Math.max(1, state.length))
      draft.value = isLost ? null : (state[at] ?? null)
      if (!isLost || random.below(2) === 0) state = state.filter((_, i) => i !== at)
    } else Object.assign(draft, {kind: 'read', value: state})
    if (isLost) draft.end = Infinity
  }
  const odd = drafts[random.below(drafts.length)]!
  if (random.below(3) === 0 && odd.kind === 'take' && odd.end !== Infinity) {
    odd.value = pushed === 0 || random.below(2) === 0 ? null : `v${1 + random.below(pushed)}`
  }
  return stamp(drafts)
}

/** Whole numbers in the order of time. */
function stamp(drafts: readonly Draft[]): Operation[] {
  const moments = drafts.flatMap((draft) => [
    {draft, at: draft.start, isStart: true},
    {draft, at: draft.end, isStart: false},
  ])
  moments.sort((a, b) => (a.at === b.at ? 0 : a.at - b.at))
  moments.forEach(({draft, isStart}, i) => {
    if (isStart) draft.start = i
    else if (draft.end !== Infinity) draft.end = i
  })
  return [...drafts]
}

/** In the order of ends; lost answers when their clients gave up. */
function judge(history: readonly Operation[], random: Prng): boolean {
  const findings: Finding[] = []
  const checker = new QueueChecker((finding) => findings.push(finding))
  const due = new Map(history.map((one) => [one, one.end === Infinity ? one.start + random.below(20) : one.end]))
  const left = [...history].sort((a, b) => due.get(a)! - due.get(b)!)
  while (left.length > 0) {
    checker.take(left.shift()!)
    if (random.below(3) > 0) checker.sweep(Math.min(...left.map(({start}) => start)))
  }
  checker.sweep(Infinity)
  return findings.length === 0
}

function canHaveHappened(history: readonly Operation[], isInOrder: boolean): boolean {
  const real = history.filter(({kind, end}) => kind !== 'read' || end !== Infinity)
  const known = real.reduce((bits, {end}, i) => (end === Infinity ? bits : bits | (1 << i)), 0)
  const tryFrom = (done: number, state: State): boolean => {
    if ((known & ~done) === 0) return true
    const firstEnd = Math.min(...real.map(({end}, i) => ((done >> i) & 1 ? Infinity : end)))
    return real.some((operation, i) => {
      if ((done >> i) & 1 || operation.start > firstEnd) return false
      return after(state, operation, isInOrder).some((next) => tryFrom(done | (1 << i), next))
    })
  }
  return tryFrom(0, [])
}

/** The states that the operation may lead to. */
function after(state: State, {kind, value, end}: Operation, isInOrder: boolean): readonly State[] {
  if (kind === 'push') return [[...state, String(value)]]
  if (kind === 'read') {
    const shown = value as State
    const isSame = isInOrder ? shown.join() === state.join() : [...shown].sort().join() === [...state].sort().join()
    return isSame ? [state] : []
  }
  const without = (at: number): State => state.filter((_, i) => i !== at)
  if (end === Infinity) return isInOrder ? [without(0)] : state.map((_, i) => without(i))
  if (value === null) return state.length === 0 ? [state] : []
  const at = state.indexOf(String(value))
  return at < 0 || (isInOrder && at > 0) ? [] : [without(at)]
}
