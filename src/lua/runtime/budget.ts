/**
 * The budget of the running script. Compiled code and library functions count steps. Memory also counts as steps, so
 * one budget bounds both. After each slice of steps the embedder's meter is called, and may end the script. A thread
 * runs one script at a time to completion, so this is module state.
 */
import {LUA_STRING_BYTES_MAX} from '../../constants.ts'

/** This many bytes of memory count as one step. */
const LUA_BYTES_PER_STEP = 8
const LARGE_BYTES = 8 * 1024 * 1024
const SLICE_STEPS = 10_000
/** Comparing, hashing or flattening 2^10 bytes of a string may take as long as some dozen steps. */
const TOUCHED_BYTES_SHIFT = 10

/** Ends a script; `pcall` does not catch it. */
export class LimitError extends Error {
  override readonly name = 'LimitError'
  readonly limit: 'time' | 'memory'

  constructor(limit: 'time' | 'memory') {
    super(`a script is past its limit of ${limit}`)
    this.limit = limit
  }
}

/**
 * Receives the steps spent so far, and the bytes that are about to be allocated in one piece. Throws a LimitError if
 * either exceeds its limit.
 */
export type Meter = (steps: number, comingBytes: number) => void

const UNMETERED: Meter = () => undefined

const budget = {left: SLICE_STEPS, spent: 0, joinedBytes: 0, meter: UNMETERED}

export function beginBudget(meter: Meter): void {
  budget.left = SLICE_STEPS
  budget.spent = budget.joinedBytes = 0
  budget.meter = meter
}

/** Returns the steps that were spent. */
export function endBudget(): number {
  budget.meter = UNMETERED
  return budget.spent + SLICE_STEPS - budget.left
}

export function spend(steps: number): void {
  if ((budget.left -= steps) < 0) endSlice()
}

/** Calls the meter. If that throws, even from a stack overflow, the next step calls it again. */
export function endSlice(comingBytes = 0): void {
  const spent = budget.spent + SLICE_STEPS - budget.left
  budget.meter(spent, comingBytes)
  budget.spent = spent
  budget.left = SLICE_STEPS
}

/**
 * Call this before an operation that may or may not scan all bytes of the value. It costs no steps, but ends the slice
 * sooner, so that the meter checks its clock.
 */
export function touch(value: unknown): void {
  const steps = typeof value === 'string' ? value.length >> TOUCHED_BYTES_SHIFT : 0
  if (steps === 0) return
  budget.spent -= steps
  spend(steps)
}

/** Charges for bytes that are about to be read or written. */
export function spendBytes(bytes: number): void {
  spend(1 + Math.floor(bytes / LUA_BYTES_PER_STEP))
}

/** Charges for a string of `length` bytes that is about to be made. `newBytes` of them are newly allocated. */
export function allocate(length: number, newBytes = length): void {
  if (length > LUA_STRING_BYTES_MAX) throw new LimitError('memory')
  spendBytes(newBytes)
  // A joined string is allocated at its full length when it is first read.
  if (length >= LARGE_BYTES && newBytes >= length / 4) endSlice(length)
}

/** Both strings as one, for a caller that does not keep `left`. V8 joins them without a copy. */
export function joined(left: string, right: string): string {
  allocate(left.length + right.length, Math.min(left.length, right.length) + 24)
  budget.joinedBytes += right.length
  return left + right
}

/** As `joined`, for a script, which may keep `left` too. */
export function concatenated(left: string, right: string): string {
  budget.joinedBytes += left.length
  return joined(left, right)
}

/**
 * The memory, as steps, that the strings joined since `beginBudget` may take later: V8 copies a joined string when it
 * is first read.
 */
export function joinedSteps(): number {
  return budget.joinedBytes / LUA_BYTES_PER_STEP
}
