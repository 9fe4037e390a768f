/** LPOS: finds the positions of the elements that have a value. */
import {viewOf} from '../../../base/bytes.ts'
import {ListWalk, isValue} from './list-walk.ts'
import type {Context} from '../../execution/context.ts'
import type {ListCursor} from '../../storage/types/list/list-cursor.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'

export interface PlacesOptions {
  /** Matches that are passed over. */
  readonly skip: number
  readonly isForward: boolean
  readonly wanted: number
  /** The answer is one place, no array. */
  readonly isOne: boolean
  /** Elements that are looked at. */
  readonly maxLength: number
}

export class PlacesJob extends ListWalk {
  readonly isReadOnly = true
  readonly #options: PlacesOptions
  readonly #value: DataView
  readonly #total: number
  readonly #places: number[] = []
  #seen = 0
  #skip: number

  /** The value is argument 2. */
  constructor(c: Context, options: PlacesOptions) {
    const total = c.types.lists.count(c.node)
    super(c, options.isForward ? 0 : total - 1, options.isForward)
    this.#total = total
    this.#options = options
    this.#value = viewOf(c.copy(2))
    this.#skip = options.skip
  }

  reply(out: ReplyWriter): void {
    const places = this.#places
    if (!this.#options.isOne) out.array(places.length)
    else if (places.length === 0) return out.null()
    for (const place of places) out.integer(place)
  }

  protected visit({at}: ListCursor): boolean {
    const {isForward, wanted, maxLength} = this.#options
    const place = isForward ? this.#seen : this.#total - 1 - this.#seen
    this.#seen++
    if (isValue(at, this.#value) && this.#skip-- <= 0) this.#places.push(place)
    return this.#places.length < wanted && this.#seen < maxLength
  }

  protected finish(): void {
    // It only looks.
  }
}
