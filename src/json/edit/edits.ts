/** Collects the changes of one command as ranges of the old text, each with the text that takes its place. */
import {checkBytes, checkDepth, checkMembers} from '../limits.ts'
import {VISIT_COST, type JsonNode, type JsonText} from '../text/json-text.ts'
import {COMMA} from '../tokens.ts'
import type {Work} from '../meter.ts'
import type {Compact} from '../text/compact.ts'

export interface Edit {
  readonly from: number
  readonly to: number
  readonly texts: readonly Buffer[]
}

export const SEPARATOR: Buffer = Buffer.of(COMMA)

export class Edits {
  readonly text: JsonText
  readonly #edits: Edit[] = []
  #addedBytes = 0
  /** Most paths give their matches in order. That spares the sort, which cannot yield. */
  #isOrdered = true

  constructor(text: JsonText) {
    this.text = text
  }

  get isEmpty(): boolean {
    return this.#edits.length === 0
  }

  /** The text after the range must keep its depth, and stay inside or outside a string. */
  splice(from: number, to: number, ...texts: Buffer[]): void {
    for (const {length} of texts) checkBytes((this.#addedBytes += length))
    this.#isOrdered &&= from >= (this.#edits.at(-1)?.to ?? 0)
    this.#edits.push({from, to, texts})
  }

  replace({start, end, depth}: JsonNode, value: Compact): void {
    checkDepth(depth + value.depth)
    this.splice(start, end, value.bytes)
  }

  /** Writes the texts before the closing bracket or quote of a value. */
  extend({end}: JsonNode, ...texts: Buffer[]): void {
    const at = this.text.previous(end)
    this.splice(at, at, ...texts)
  }

  /** Removes all children of a container. */
  empty({start, end}: JsonNode): void {
    this.splice(this.text.next(start), this.text.previous(end))
  }

  /** Adds a member to an object that has `count` others by then. `name` is the text `"name":`. */
  addMember(object: JsonNode, count: number, name: Buffer, value: Compact): void {
    checkMembers(count + 1)
    checkDepth(object.depth + 1 + value.depth)
    this.extend(object, ...(count > 0 ? [SEPARATOR] : []), name, value.bytes)
  }

  /** Removes the siblings from `first` to `last`, with one comma. Their neighbours must stay. */
  removeRange({entry}: JsonNode, {end}: JsonNode): void {
    const {text} = this
    if (text.byteAt(end) === COMMA) this.splice(entry, text.next(end))
    else this.splice(text.byteAt(text.previous(entry)) === COMMA ? text.previous(entry) : entry, end)
  }

  /** Removes members and elements. `nodes` must be ordered and not nested, as `outermost` returns them. */
  *remove(nodes: readonly JsonNode[]): Work {
    const {text} = this
    for (let first = 0, i = 0; i < nodes.length; i++) {
      if (text.meter.spend(VISIT_COST)) yield text.meter.take()
      if (nodes[i + 1]?.entry === text.next(nodes[i]!.end)) continue
      this.removeRange(nodes[first]!, nodes[i]!)
      first = i + 1
    }
  }

  /** The edits in the order of the text, without those that are inside another edit's range. */
  ordered(): readonly Edit[] {
    if (this.#isOrdered) return this.#edits
    let end = 0
    return this.#edits
      .sort((a, b) => a.from - b.from || a.to - b.to)
      .filter(({from, to}) => {
        if (from < end) return false
        end = to
        return true
      })
  }
}

/** The nodes in the order of the text, each once. */
export function inOrder(nodes: readonly JsonNode[]): readonly JsonNode[] {
  if (areApart(nodes)) return nodes
  return nodes.toSorted((a, b) => a.start - b.start).filter(({start}, i, all) => i === 0 || start !== all[i - 1]!.start)
}

/** As `inOrder`, without the nodes that are inside another. */
export function outermost(nodes: readonly JsonNode[]): readonly JsonNode[] {
  if (areApart(nodes)) return nodes
  const kept: JsonNode[] = []
  for (const node of inOrder(nodes)) if (node.start >= (kept.at(-1)?.end ?? 0)) kept.push(node)
  return kept
}

/** True if each node ends before the next begins. */
function areApart(nodes: readonly JsonNode[]): boolean {
  for (let i = 1; i < nodes.length; i++) if (nodes[i]!.start < nodes[i - 1]!.end) return false
  return true
}
