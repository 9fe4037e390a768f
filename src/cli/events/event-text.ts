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

/** The time is UTC, as `--since` reads it. `findsLog`: `kv restore` needs no folder of a data log. */
export function eventRow(event: HistoryEvent, style: ChalkInstance, findsLog: boolean): string {
  const kind = event.kind.padEnd(KIND_CHARS)
  const time = style.dim(new Date(event.time).toISOString())
  return `${time}  ${EVENT_KINDS[event.kind] ? style.yellow(kind) : kind}  ${printable(eventLine(event))}${undoText(event, findsLog)}`
}

function undoText({id, position, flushId, isLogged}: HistoryEvent, findsLog: boolean): string {
  if ((position ?? flushId) === undefined) return ''
  if (isLogged === false) return ` [event ${id}] No data log had all of these keys, so restore them from a backup.`
  return ` [event ${id}] To undo it: kv restore ${findsLog ? '' : 'LOG-DIR '}--undo ${id}`
}

/** The kinds of `failover,node-down`. Errors: E_USAGE. */
export function requireKinds(text: string): EventKind[] {
  return typedList(text.toLowerCase()).map((word) => {
    if (isEventKind(word)) return word
    throw new KvError('E_USAGE', `There is no kind of event "${word}".`, `The kinds are ${KIND_NAMES.join(', ')}.`)
  })
}
