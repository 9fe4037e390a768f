/**
 * Keeps a key's last operations, to show with a finding. It is a small ring, so its cost does not grow with the run. A
 * key with a finding is not checked further, because later errors would only repeat the first.
 */
import {assert} from '../../base/assert.ts'
import type {Finding, Operation, Rule} from './history.ts'

/** Reports a finding. */
export type Report = (finding: Finding) => void

/** The part of the on-line checker that knows one kind of key. */
export interface RuleChecker {
  take(operation: Operation): void
  /** Decides everything before the stamp `floor`, on idle keys too. Infinity ends the history. */
  sweep(floor: number): void
  /** The number of items that the checker holds, without trails. It must not grow with the length of the run. */
  readonly held: number
}

export class Trail {
  readonly key: string
  /** True once the key has a finding. */
  isBroken = false
  readonly #rule: Rule
  readonly #report: Report
  readonly #limit: number
  #ring: Operation[] = []
  #oldest = 0

  /** `limit`: operations that are kept. */
  constructor(rule: Rule, key: string, limit: number, report: Report) {
    assert(limit > 0, 'a trail keeps something')
    this.key = key
    this.#rule = rule
    this.#limit = limit
    this.#report = report
  }

  add(operation: Operation): void {
    if (this.#ring.length < this.#limit) {
      this.#ring.push(operation)
      return
    }
    this.#ring[this.#oldest] = operation
    this.#oldest = (this.#oldest + 1) % this.#limit
  }

  /** The latest kept operation for which this holds. */
  findLast(isIt: (operation: Operation) => boolean): Operation | null {
    const inOrder = [...this.#ring.slice(this.#oldest), ...this.#ring.slice(0, this.#oldest)]
    return inOrder.findLast(isIt) ?? null
  }

  /** Reports a finding with the culprits and the key's latest operations. The key is not checked any further. */
  report(reason: string, culprits: readonly (Operation | null)[]): void {
    assert(!this.isBroken, 'a key is reported once')
    this.isBroken = true
    const wrong = new Set(culprits.filter((operation) => operation !== null))
    const operations = [...new Set([...this.#ring, ...wrong])].sort((a, b) => a.start - b.start)
    const places = operations.flatMap((operation, i) => (wrong.has(operation) ? [i] : []))
    this.#ring = []
    this.#report({rule: this.#rule, key: this.key, reason, operations, culprits: places})
  }
}

/** Formats a value for a finding's reason. */
export function show(value: Operation['value']): string {
  return value === null ? 'nothing' : String(value)
}

/** Formats an operation's client and node for a finding's reason. Empty if both are unknown. */
export function by({client, node}: Operation): string {
  const who = client === undefined ? '' : `client ${client}`
  const where = node === undefined ? '' : `at ${node}`
  const both = [who, where].filter((part) => part !== '').join(' ')
  return both === '' ? '' : ` (${both})`
}

/** True if the operation proves nothing: it certainly did not happen, or it is a read without a reply. */
export function saysNothing({kind, end, hasFailed}: Operation): boolean {
  return hasFailed || (kind === 'read' && end === Infinity)
}
