/**
 * Draws the history of one key, with a track for each client and a bar for each operation. Contradicting operations are
 * red. Starts and ends are evenly spaced in their order, because only the order matters, and the last write may be
 * minutes older than the read that missed it.
 */
import {markup} from './markup.ts'
import type {Finding, Operation} from '../../checker/history.ts'
import type {Markup} from './markup.ts'

const UNIT = 38
const LEFT = 4
/** The widths reserved for the clients' names, and for the label of the last bar. */
const NAMES = 80
const LAST = 60
const TRACK = 46
const TOP = 10
const LABEL_CHARS_MAX = 13

export function timeline({key, operations, culprits = []}: Finding): Markup {
  const stamps = [...new Set(operations.flatMap(({start, end}) => (isOpen(end) ? [start] : [start, end])))]
  stamps.sort((a, b) => a - b)
  const places = new Map(stamps.map((stamp, i) => [stamp, LEFT + i * UNIT]))
  const right = LEFT + (stamps.length + 1) * UNIT
  const names = [...new Set(operations.map(trackOf))].sort(byNumber)
  const height = TOP + names.length * TRACK + 8
  const middle = (name: string): number => TOP + names.indexOf(name) * TRACK + 30
  const rows = names.map((name) => {
    return markup`<line class="grid" x1="0" x2="${right}" y1="${middle(name)}" y2="${middle(name)}"/>`
  })
  const bars = operations.map((operation, i) => {
    const end = isOpen(operation.end) ? right : places.get(operation.end)!
    return drawBar(operation, places.get(operation.start)!, end, middle(trackOf(operation)), culprits.includes(i))
  })
  const labels = names.map((name) => {
    return markup`<text class="track" x="${NAMES - 10}" y="${middle(name)}" dy="0.32em" text-anchor="end">${name}</text>`
  })
  // The names stay where they are when the rest is scrolled.
  return markup`<div class="history"><svg class="timeline" width="${NAMES}" height="${height}" aria-hidden="true">${labels}</svg>
<div class="scroll latest"><svg class="timeline" width="${right + LAST}" height="${height}" role="img" aria-label="History of ${key}">
${rows}
${bars}
</svg></div></div>`
}

function drawBar(operation: Operation, x: number, end: number, y: number, isCulprit: boolean): Markup {
  const {kind, hasFailed, node} = operation
  const fate = hasFailed ? 'failed' : isOpen(operation.end) ? 'unknown' : ''
  const text = describe(operation)
  const label = text.length > LABEL_CHARS_MAX ? `${text.slice(0, LABEL_CHARS_MAX - 1)}\u2026` : text
  const title = `${text}${node === undefined ? '' : ` at ${node}`}${fate === '' ? '' : `, ${fate}`}`
  return markup`<g class="bar ${kind === 'read' ? 'reads' : 'writes'} ${fate} ${isCulprit ? 'culprit' : ''}"><title>${title}</title>
<text x="${x}" y="${y - 12}">${label}</text>
<rect x="${x}" y="${y - 6}" width="${Math.max(4, end - x)}" height="12" rx="3"/></g>`
}

/** Describes an operation and its result. */
export function describe({kind, value, expected, group, id}: Operation): string {
  const shown = value === null ? 'nothing' : Array.isArray(value) ? value.join(', ') : String(value)
  switch (kind) {
    case 'swap':
      return `swap ${expected ?? 'nothing'} \u2192 ${shown}`
    case 'delete':
      return 'delete'
    case 'expire':
      return `${shown} expires`
    case 'increment':
      return value === null ? 'increment' : `increment: ${shown}`
    case 'trim':
      return `trim below ${id!}`
    default:
      return [kind, group, id, shown].filter((part) => part !== undefined).join(' ')
  }
}

function trackOf({client, kind}: Operation): string {
  if (client !== undefined) return `client ${client}`
  return kind === 'expire' ? 'time' : 'client ?'
}

function byNumber(a: string, b: string): number {
  return a.localeCompare(b, 'en', {numeric: true})
}

/**
 * True if the operation's outcome is unknown. Its end is then Infinity, or null in a record that was read from JSON.
 */
export function isOpen(end: number | null): boolean {
  return end === null || end === Infinity
}
