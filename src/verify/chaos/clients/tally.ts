/** Counts events of one kind, and keeps the first few for the report. */
import {counted} from '../../../tools/text/units.ts'

const EXAMPLES_MAX = 3

export class Tally {
  count = 0
  readonly #examples: string[] = []

  add(text: string): void {
    if (this.count++ < EXAMPLES_MAX) this.#examples.push(text)
  }

  describe(noun: string): string {
    return `${counted(this.count, noun)}${this.count > 0 ? ` (${this.#examples.join('; ')})` : ''}`
  }
}
