/** Events for a terminal, and the kinds as people type them. */
import type {ChalkInstance} from 'chalk'
import {
  EVENT_KINDS,
  eventLine,
  isEventKind,
  type EventKind,
  type HistoryEvent,
} from '../../base/monitoring/cluster-event.ts'
import {printable} from '../../base/monitoring/printable.ts'
import {KvError} from '../../errors.ts'
import {typedList} from '../../tools/text/pasted-text.ts'

export const KIND_NAMES = Object.keys(EVENT_KINDS)
const KIND_CHARS = Math.max(...KIND_NAMES.map((name) => name.length))

/** The time is UTC, as `--since` reads it. */
export function eventRow(event: HistoryEvent, style: ChalkInstance): string {
  const kind = event.kind.padEnd(KIND_CHARS)
  const time = style.dim(new Date(event.time).toISOString())
  return `${time}  ${EVENT_KINDS[event.kind] ? style.yellow(kind) : kind}  ${printable(eventLine(event))}${undoText(event)}`
}

function undoText({id, position, flushId, isLogged}: HistoryEvent): string {
  if ((position ?? flushId) === undefined) return ''
  return ` [event ${id}] ${isLogged === false ? 'No data log had all of these keys, so restore them from a backup.' : `To undo it: kv restore LOG-DIR --undo ${id}`}`
}

/** The kinds of `failover,node-down`. Errors: E_USAGE. */
export function requireKinds(text: string): EventKind[] {
  return typedList(text.toLowerCase()).map((word) => {
    if (isEventKind(word)) return word
    throw new KvError('E_USAGE', `There is no kind of event "${word}".`, `The kinds are ${KIND_NAMES.join(', ')}.`)
  })
}
