/**
 * Checks streams with consumer groups, online and without a search. An operation's effect is noted when it arrives. Its
 * reply is judged in the order of ends, once the floor has passed it and all earlier operations are noted. The rules
 * are in stream-entries.ts and stream-groups.ts.
 */
import {StreamEntries} from './stream-entries.ts'
import {StreamGroup} from './stream-groups.ts'
import {saysNothing, Trail} from './trail.ts'
import {CHECKER_TRAIL_MAX} from './limits.ts'
import type {Operation} from './history.ts'
import type {Report, RuleChecker} from './trail.ts'

class Stream {
  readonly trail: Trail
  readonly #entries: StreamEntries
  readonly #groups = new Map<string, StreamGroup>()
  /** Answers that the floor has not passed. */
  #answers: Operation[] = []

  constructor(trail: Trail) {
    this.trail = trail
    this.#entries = new StreamEntries(trail)
  }

  get held(): number {
    return [...this.#groups.values()].reduce((sum, {held}) => sum + held, this.#entries.held + this.#answers.length)
  }

  note(operation: Operation): void {
    const {kind, group, end} = operation
    if (group !== undefined) this.#groupOf(group).note(operation)
    else if (kind === 'add') this.#entries.noteAdd(operation)
    else if (kind === 'trim') this.#entries.noteTrim(operation)
    if (end !== Infinity) this.#answers.push(operation)
  }

  /** Judges what was answered before the floor. True if no answer is left. */
  judgeUpTo(floor: number): boolean {
    const due = this.#answers.filter(({end}) => end < floor).sort((a, b) => a.end - b.end)
    this.#answers = this.#answers.filter(({end}) => end >= floor)
    for (const answer of due) this.#judge(answer)
    const below = this.#entries.forget(floor)
    for (const group of this.#groups.values()) group.forget(below)
    return this.#answers.length === 0
  }

  #judge(answer: Operation): void {
    const {kind, group, id} = answer
    if (this.trail.isBroken) return
    // Add the answer to the trail here, not when it arrives, so that a finding shows the answers that led to it.
    this.trail.add(answer)
    if (group !== undefined) this.#groupOf(group).judge(answer)
    else if (kind === 'add') this.#entries.judgeAdd(answer, id!)
    else if (kind === 'trim') this.#entries.judgeTrim(answer)
    else this.#entries.judgeRead(answer)
  }

  #groupOf(name: string): StreamGroup {
    return this.#groups.getOrInsertComputed(name, () => new StreamGroup(name, this.#entries))
  }
}

export class StreamChecker implements RuleChecker {
  readonly #report: Report
  readonly #streams = new Map<string, Stream>()
  readonly #waiting = new Set<Stream>()

  constructor(report: Report) {
    this.#report = report
  }

  get held(): number {
    return [...this.#streams.values()].reduce((sum, {held}) => sum + held, 0)
  }

  take(operation: Operation): void {
    const {key} = operation
    let stream = this.#streams.get(key)
    if (!stream) {
      stream = new Stream(new Trail('stream', key, CHECKER_TRAIL_MAX, this.#report))
      this.#streams.set(key, stream)
    }
    if (stream.trail.isBroken || saysNothing(operation)) return
    if (operation.end === Infinity) stream.trail.add(operation)
    stream.note(operation)
    this.#waiting.add(stream)
  }

  sweep(floor: number): void {
    for (const stream of this.#waiting) if (stream.judgeUpTo(floor)) this.#waiting.delete(stream)
  }
}
