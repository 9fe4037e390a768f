/** JSON Merge Patch (RFC 7396), as edits of only the members that the patch names. */
import {ByteSink} from '../byte-sink.ts'
import {JsonText, VISIT_COST, type JsonNode} from '../text/json-text.ts'
import {membersOf} from '../text/values.ts'
import {CLOSE_OBJECT, COMMA, OPEN_OBJECT} from '../tokens.ts'
import {inOrder, type Edits} from './edits.ts'
import type {Work} from '../meter.ts'
import type {Compact} from '../text/compact.ts'

/** Merges the patch into each target. Skips a target inside a member that the patch has already changed. */
export function* mergeInto(edits: Edits, targets: readonly JsonNode[], value: Compact): Work {
  const patch = yield* JsonText.of(value.bytes, edits.text.meter)
  const merger = new Merger(edits, patch, value.depth)
  /** The changed values that may contain later targets, the nearest last. */
  const changed: JsonNode[] = []
  for (const target of inOrder(targets)) {
    while ((changed.at(-1)?.end ?? Infinity) <= target.start) changed.pop()
    if ((changed.at(-1)?.start ?? Infinity) <= target.start) continue
    for (const node of (yield* merger.merge(target, patch.root)).reverse()) changed.push(node)
  }
}

class Merger {
  readonly #edits: Edits
  readonly #patch: JsonText
  readonly #depth: number

  constructor(edits: Edits, patch: JsonText, depth: number) {
    this.#edits = edits
    this.#patch = patch
    this.#depth = depth
  }

  /** Returns the target if it is replaced, or else those of its members that the patch names. */
  *merge(target: JsonNode, change: JsonNode): Work<JsonNode[]> {
    const edits = this.#edits
    const {text} = edits
    if (text.meter.spend(1)) yield text.meter.take()
    if (target.kind !== 'object' || change.kind !== 'object') {
      edits.replace(target, yield* this.#valueOf(change))
      return [target]
    }
    const changes = yield* membersOf(this.#patch, change)
    const named: JsonNode[] = []
    const removed: JsonNode[] = []
    for (let member = text.firstChild(target); member !== null && changes.size > 0; member = text.sibling(member)) {
      if (text.meter.spend(2 * VISIT_COST)) yield text.meter.take()
      const name = text.nameOf(member)
      const inner = changes.get(name)
      if (inner === undefined) continue
      changes.delete(name)
      named.push(member)
      if (inner.kind === 'null') removed.push(member)
      else yield* this.merge(member, inner)
    }
    yield* edits.remove(removed)
    let count = text.childCount(target) - removed.length
    for (const [name, inner] of changes)
      if (inner.kind !== 'null')
        edits.addMember(target, count++, Buffer.from(name, 'latin1'), yield* this.#valueOf(inner))
    return named
  }

  /** The result of merging this part of the patch into nothing. */
  *#valueOf(change: JsonNode): Work<Compact> {
    const out = new ByteSink(this.#patch.distance(change.start, change.end))
    yield* this.#copyWithoutNulls(change, out)
    return {bytes: out.view(), depth: this.#depth - change.depth}
  }

  *#copyWithoutNulls(node: JsonNode, out: ByteSink): Work {
    const patch = this.#patch
    if (node.kind !== 'object') return yield* patch.copy(node.start, node.end, out)
    out.addByte(OPEN_OBJECT)
    const emptyLength = out.length
    for (const member of patch.children(node)) {
      if (patch.meter.spend(1)) yield patch.meter.take()
      if (member.kind === 'null') continue
      if (out.length > emptyLength) out.addByte(COMMA)
      yield* patch.copy(member.entry, member.start, out)
      yield* this.#copyWithoutNulls(member, out)
    }
    out.addByte(CLOSE_OBJECT)
  }
}
