/** Numbers, times and colours as the page shows them. */
import {EVENT_KINDS, type EventKind} from '../../../base/monitoring/cluster-event.ts'

/** None is red: that is the colour of buckets that are not served. */
const NODE_COLOURS = ['#4c8df6', '#2fbfa8', '#efbb4e', '#a07af0', '#7cbf4a', '#45c2e8', '#e283d0', '#8792a8']
const GOLDEN_RATIO = 0.618
const COMPACT = new Intl.NumberFormat('en-US', {notation: 'compact', maximumSignificantDigits: 3})

export function nodeColour(slot: number): string {
  const hue = 75 + Math.round(((slot * GOLDEN_RATIO) % 1) * 255)
  return NODE_COLOURS[slot] ?? `oklch(${[0.56, 0.68, 0.8][slot % 3]!} 0.12 ${hue})`
}

/** A class of style.css, or none. */
export function toneOf(kind: EventKind): 'bad' | 'warn' | 'good' | '' {
  if (kind === 'node-down' || kind === 'buckets-lost') return 'bad'
  if (EVENT_KINDS[kind]) return 'warn'
  return kind === 'node-joined' || kind === 'node-returned' || kind === 'buckets-restored' ? 'good' : ''
}

export function known(value: number | null, format: (value: number) => string): string {
  return value === null ? '-' : format(value)
}

/** `12.3K`. */
export function compact(value: number): string {
  return COMPACT.format(value)
}

export function latencyText(us: number): string {
  const [value, unit] = us < 1_000 ? [us, 'µs'] : us < 1_000_000 ? [us / 1_000, 'ms'] : [us / 1_000_000, 's']
  return `${Number(value.toPrecision(3))} ${unit}`
}

/** In the browser's time zone. */
export function clockText(unixMs: number): string {
  return new Date(unixMs).toLocaleTimeString('en-GB')
}

/** With the day, unless it is today. */
export function timeText(unixMs: number): string {
  const date = new Date(unixMs)
  if (date.toDateString() === new Date().toDateString()) return clockText(unixMs)
  return `${date.toLocaleDateString('en-GB', {day: 'numeric', month: 'short'})} ${clockText(unixMs)}`
}
