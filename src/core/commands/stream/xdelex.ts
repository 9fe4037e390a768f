/** Deletes that take pending entries into account: XDELEX XACKDEL. */
import {ERR_SYNTAX} from '../../execution/context.ts'
import {EVENT_STREAM} from '../../storage/changes/events.ts'
import {deleteEntry, deletePending, idArgument, openStream} from './access.ts'
import {REFERENCE_MODES, isStillWanted, type ReferenceMode} from './trim.ts'
import type {Context} from '../../execution/context.ts'
import type {Id} from '../../storage/types/stream/id.ts'
import type {Group} from '../../storage/types/stream/part-value.ts'

const NOT_THERE = -1
const DELETED = 1
const STILL_WANTED = 2

interface Wanted {
  readonly mode: ReferenceMode
  readonly first: number
  readonly count: number
}

/** Parses the mode and IDS from argument `from` on. Null if an error was written. */
function wantedOf(c: Context, from: number): Wanted | null {
  let mode: ReferenceMode = 'KEEPREF'
  let [first, count] = [0, 0]
  for (let i = from; i < c.argc; i++) {
    const known = REFERENCE_MODES.find((word) => c.is(i, word))
    if (known) mode = known
    else if (c.is(i, 'IDS') && i + 1 < c.argc && first === 0) {
      count = c.integer(i + 1)
      if (!(count > 0)) return refuse(c, 'ERR Number of IDs must be a positive integer')
      first = i + 2
      i += 1 + count
      if (i >= c.argc) return refuse(c, 'ERR The `numids` parameter must match the number of arguments')
    } else return refuse(c, ERR_SYNTAX)
  }
  return first === 0 ? refuse(c, ERR_SYNTAX) : {mode, first, count}
}

function refuse(c: Context, error: string): null {
  c.fail(error)
  return null
}

/** Null if the error is written. */
function idsOf(c: Context, {first, count}: Wanted): Id[] | null {
  const ids: Id[] = []
  for (let i = first; i < first + count; i++) {
    const id = idArgument(c, i)
    if (id === null) return null
    ids.push(id)
  }
  return ids
}

/** Deletes the entry if the mode allows it. */
function deleteAs(c: Context, id: Id, mode: ReferenceMode, groups: readonly Group[]): number {
  const {streams} = c.types
  const isPending = ({number}: Group): boolean => streams.pending(c.node, number, id) !== null
  if (mode === 'ACKED' && isStillWanted(c, id, groups)) return STILL_WANTED
  if (mode === 'DELREF') {
    for (const group of groups) if (isPending(group)) deletePending(c, 1, group.number, id)
  }
  if (!streams.hasEntry(c.node, id)) return NOT_THERE
  deleteEntry(c, id)
  return DELETED
}

/** Calls `remove` for each id, and replies with the results. */
function deleteEach(c: Context, wanted: Wanted, remove: (id: Id, groups: readonly Group[]) => number): void {
  const ids = idsOf(c, wanted)
  if (ids === null) return
  const groups = wanted.mode === 'KEEPREF' ? [] : c.types.streams.groups.groups(c.node)
  const entries = c.types.streams.parts.head.entries(c.node)
  c.effects.beginGroup()
  const results = ids.map((id) => remove(id, groups))
  c.effects.endGroup()
  if (c.types.streams.parts.head.entries(c.node) < entries) c.notify(EVENT_STREAM, 'xdel')
  c.out.array(results.length)
  for (const result of results) c.out.integer(result)
}

function replyNone(c: Context, count: number): void {
  c.out.array(count)
  for (let i = 0; i < count; i++) c.out.integer(NOT_THERE)
}

export function xdelex(c: Context): void {
  if (!openStream(c)) return
  const wanted = wantedOf(c, 2)
  if (wanted === null) return
  if (c.node === 0) return replyNone(c, wanted.count)
  deleteEach(c, wanted, (id, groups) => deleteAs(c, id, wanted.mode, groups))
}

export function xackdel(c: Context): void {
  if (!openStream(c)) return
  const wanted = wantedOf(c, 3)
  if (wanted === null) return
  const {streams} = c.types
  const group = c.node === 0 ? null : streams.groups.group(c.node, c.copy(2))
  if (group === null) return replyNone(c, wanted.count)
  deleteEach(c, wanted, (id, groups) => {
    if (streams.pending(c.node, group.number, id) === null) return NOT_THERE
    deletePending(c, 1, group.number, id)
    // The result is DELETED even if the entry itself was already gone.
    return deleteAs(c, id, wanted.mode, groups) === STILL_WANTED ? STILL_WANTED : DELETED
  })
}
