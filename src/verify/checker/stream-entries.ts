/**
 * Checks the entries of one stream: an acknowledged entry stays until it is trimmed, under one id, and ids rise.
 * Groups are in stream-groups.ts.
 *
 * Once a trim has begun, no answer has to show the entries below its id. So the checker forgets them, and holds about
 * as many entries as the stream does.
 */
import {by} from './trail.ts'
import type {Operation} from './history.ts'
import type {Trail} from './trail.ts'

export interface Entry {
  readonly id: string
  /** The id as one number. */
  readonly place: bigint
  readonly add: Operation
  /** The stamp by which the entry certainly existed: its add was acknowledged, or a client had seen it. */
  inAt: number
}

export function placeOf(id: string): bigint {
  const [ms = '0', seq = '0'] = id.split('-')
  return (BigInt(ms) << 64n) + BigInt(seq)
}

/** The `id=text` pairs of an answer. */
export function itemsOf({value}: Operation): {readonly id: string; readonly text: string}[] {
  return (value as readonly string[]).map((item) => {
    const at = item.indexOf('=')
    return {id: item.slice(0, at), text: item.slice(at + 1)}
  })
}

export class StreamEntries {
  readonly #trail: Trail
  readonly #entries = new Map<string, Entry>()
  /** Adds whose answer was lost, by value, until an answer shows their id. */
  readonly #unanswered = new Map<string, Operation>()
  /** Trims that began at the floor or later. */
  #trims: {readonly start: number; readonly place: bigint}[] = []
  /** Earlier trims may have deleted all entries below this place. */
  #forgotten = 0n
  /** The answered trim that went furthest. */
  #furthestTrim: Operation | null = null

  constructor(trail: Trail) {
    this.#trail = trail
  }

  get held(): number {
    return this.#entries.size + this.#unanswered.size + this.#trims.length
  }

  get(id: string): Entry | undefined {
    return this.#entries.get(id)
  }

  /** Reports a finding, unless the stream already has one. */
  wrong(reason: string, ...culprits: readonly (Operation | null)[]): void {
    if (!this.#trail.isBroken) this.#trail.report(reason, culprits)
  }

  noteAdd(add: Operation): void {
    if (add.end === Infinity) this.#unanswered.set(String(add.value), add)
    else this.#enter(add.id!, add)
  }

  noteTrim({start, id}: Operation): void {
    this.#trims.push({start, place: placeOf(id!)})
  }

  /** Checks that the new id is above those of all entries that existed when the add began. */
  judgeAdd(add: Operation, id: string): void {
    const place = placeOf(id)
    const higher = [...this.#entries.values()].find((other) => other.inAt < add.start && other.place > place)
    if (higher) this.wrong(`ids fall: ${id} was added after ${higher.id}${by(add)}`, higher.add, add)
  }

  judgeTrim(trim: Operation): void {
    if (placeOf(trim.id!) > placeOf(this.#furthestTrim?.id ?? '0')) this.#furthestTrim = trim
  }

  judgeRead(read: Operation): void {
    const [missed] = this.leftOut(read, this.shownBy(read))
    if (missed) this.wrong(`${missed.id} is lost: it was not in the stream${by(read)}`, missed.add, read)
  }

  /**
   * Returns the entries of an answer, except those that may have been trimmed. Checks that they are in order, and that
   * each is as a client added it.
   */
  shownBy(answer: Operation): Entry[] {
    const shown: Entry[] = []
    const keptFrom = this.keptFrom(answer)
    const trim = this.#furthestTrim
    let last = placeOf(answer.after ?? '0')
    for (const {id, text} of itemsOf(answer)) {
      const place = placeOf(id)
      if (place <= last) this.wrong(`${id} is out of order${by(answer)}`, answer)
      last = place
      if (place >= keptFrom) {
        const entry = this.#seen(answer, id, text)
        if (entry) shown.push(entry)
      } else if (trim && trim.end < answer.start && place < placeOf(trim.id!)) {
        this.wrong(`${id} is there again, though it was trimmed${by(answer)}`, trim, answer)
      }
    }
    return shown
  }

  /** Returns the entries that were certainly in the answer's range, and that it does not show. */
  leftOut(answer: Operation, shown: readonly Entry[]): Entry[] {
    const keptFrom = this.keptFrom(answer)
    const after = placeOf(answer.after ?? '0')
    const upTo = answer.upTo === undefined ? Infinity : placeOf(answer.upTo)
    // Ids rise, so an entry proves that those below it were there.
    const top = shown.at(-1)?.place ?? 0n
    const isShown = new Set(shown)
    const asked = answer.id === undefined ? [...this.#entries.values()] : [this.#entries.get(answer.id) ?? []].flat()
    return asked.filter((entry) => {
      const {place, inAt} = entry
      const isInRange = place >= keptFrom && place > after && place <= upTo
      return isInRange && (inAt < answer.start || place < top) && !isShown.has(entry)
    })
  }

  /** Returns the lowest place that no trim can have deleted by the end of the answer. */
  keptFrom({end}: Operation): bigint {
    return this.#highestTrim(end)
  }

  /**
   * Forgets the entries that may be trimmed, and returns the place below which it did. All answers before the floor
   * must have been judged.
   */
  forget(floor: number): bigint {
    this.#forgotten = this.#highestTrim(floor)
    this.#trims = this.#trims.filter(({start}) => start >= floor)
    for (const {id, place} of this.#entries.values()) if (place < this.#forgotten) this.#entries.delete(id)
    return this.#forgotten
  }

  #highestTrim(before: number): bigint {
    return this.#trims.reduce((top, {start, place}) => (start < before && place > top ? place : top), this.#forgotten)
  }

  #seen(answer: Operation, id: string, value: string): Entry | null {
    const unanswered = this.#unanswered.get(value)
    if (unanswered) {
      this.#unanswered.delete(value)
      this.#enter(id, unanswered)
      this.judgeAdd(unanswered, id)
    }
    const entry = this.#entries.get(id)
    if (entry?.add.value !== value || entry.add.start > answer.end) {
      this.wrong(`saw ${value} as ${id}${by(answer)}, which no client had added there`, entry?.add ?? null, answer)
      return null
    }
    entry.inAt = Math.min(entry.inAt, answer.end)
    return entry
  }

  #enter(id: string, add: Operation): void {
    const other = this.#entries.get(id)
    if (other) this.wrong(`two entries got the id ${id}${by(other.add)}${by(add)}`, other.add, add)
    else this.#entries.set(id, {id, place: placeOf(id), add, inAt: add.end})
  }
}
