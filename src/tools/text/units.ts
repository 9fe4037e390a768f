/** Sizes, times and counts as people type them. Each returns undefined for anything that is not one. */
import {cleanTyped} from './pasted-text.ts'

const BYTE_UNITS = unitsOf({
  1: ' b byte bytes',
  1_000: 'k',
  1_024: 'kb kib ki',
  1_000_000: 'm',
  [1_024 ** 2]: 'mb mib mi',
  1_000_000_000: 'g',
  [1_024 ** 3]: 'gb gib gi',
  1_000_000_000_000: 't',
  [1_024 ** 4]: 'tb tib ti',
})
const COUNT_UNITS = unitsOf({1: '', 1_000: 'k', 1_000_000: 'm', 1_000_000_000: 'g'})
const TIME_UNITS = unitsOf({
  1: 'ms msec msecs millisecond milliseconds',
  1_000: 's sec secs second seconds',
  60_000: 'm min mins minute minutes',
  3_600_000: 'h hr hrs hour hours',
  86_400_000: 'd day days',
  [7 * 86_400_000]: 'w week weeks',
})
const GROUPED = /^\d{1,3}([,_'\u2019 .])\d{3}(?:\1\d{3})*$/

function unitsOf(names: Readonly<Record<number, string>>): ReadonlyMap<string, number> {
  return new Map(Object.entries(names).flatMap(([unit, list]) => list.split(' ').map((name) => [name, Number(unit)])))
}

/**
 * `512mb`, `2 GB`, `1k`, `1,048,576`; units as in redis.conf: `kb` is 1024 and `k` is 1000. Kubernetes' `Gi` works too.
 * Whole bytes.
 */
export function parseBytes(text: string): number | undefined {
  return parseAmount(text, BYTE_UNITS)
}

/** `100`, `100k`, `1.5m`, `100,000`. A whole number. */
export function parseCount(text: string): number | undefined {
  return parseAmount(text, COUNT_UNITS)
}

/** `5`, `5s`, `250ms`, `5 min`, `1h30m`, `2d`; a bare number is seconds. Whole milliseconds. */
export function parseDurationMs(text: string): number | undefined {
  const typed = cleanTyped(text)
  if (/^\d+(\.\d+)?$/.test(typed)) return wholeAmount(typed, 1_000)
  const parts = [...typed.matchAll(/(\d[\d.,_]*)\s*([a-z]+)\s*/gi)]
  if (parts.length === 0 || parts.map(([part]) => part).join('') !== typed) return undefined
  let sum = 0
  for (const [, number, unit] of parts)
    sum += wholeAmount(ungrouped(number!), TIME_UNITS.get(unit!.toLowerCase())) ?? Number.NaN
  return Number.isSafeInteger(sum) ? sum : undefined
}

function parseAmount(text: string, units: ReadonlyMap<string, number>): number | undefined {
  const match = /^(\d(?:.*\d)?)\s*([a-z]*)$/i.exec(cleanTyped(text))
  if (!match) return undefined
  const [, number, unit] = match as unknown as [string, string, string]
  // 1.000 means a thousand to some and one to others. Without a unit it is unlikely to mean one, so refuse it.
  if (unit === '' && /^\d{1,3}\.\d{3}$/.test(number)) return undefined
  return wholeAmount(ungrouped(number), units.get(unit.toLowerCase()))
}

/**
 * Removes the digit separators from `1,234,567`, `1_000`, `1.234.567` and the like. A single point is a decimal point.
 */
function ungrouped(number: string): string {
  const separator = GROUPED.exec(number)?.[1]
  const isFraction = separator === '.' && number.indexOf('.') === number.lastIndexOf('.')
  return separator === undefined || isFraction ? number : number.replaceAll(separator, '')
}

function wholeAmount(number: string, unit: number | undefined): number | undefined {
  if (unit === undefined || !/^\d+(\.\d+)?$/.test(number)) return undefined
  const amount = Math.round(Number(number) * unit)
  return Number.isSafeInteger(amount) ? amount : undefined
}

/** Formats with three significant digits: `1.40 GB`, `512 B`. */
export function formatBytes(bytes: number): string {
  const names = ['B', 'KB', 'MB', 'GB', 'TB']
  let value = bytes
  let step = 0
  while (value >= 1_024 && step < names.length - 1) {
    value /= 1_024
    step++
  }
  const digits = step === 0 || value >= 100 ? 0 : value >= 10 ? 1 : 2
  return `${value.toFixed(digits)} ${names[step]}`
}

/** `12,345`. */
export function formatCount(count: number): string {
  return Math.round(count).toLocaleString('en-US')
}

/** `1 key`, `12,345 keys`. */
export function counted(count: number, noun: string): string {
  return `${formatCount(count)} ${noun}${count === 1 ? '' : 's'}`
}

/** `45 s`, `12 min`, `5 h`, `3 d`: the largest unit that is not 0. */
export function formatUptime(seconds: number): string {
  if (seconds < 60) return `${Math.floor(seconds)} s`
  if (seconds < 3_600) return `${Math.floor(seconds / 60)} min`
  return seconds < 86_400 ? `${Math.floor(seconds / 3_600)} h` : `${Math.floor(seconds / 86_400)} d`
}

/** Formats progress: `412 of 1,000, 120/s, 5 s left`. */
export function formatRate(done: number, total: number, elapsedMs: number): string {
  const rate = elapsedMs > 0 ? (done * 1_000) / elapsedMs : 0
  const left = rate > 0 ? `, ${formatUptime(Math.ceil((total - done) / rate))} left` : ''
  return `${formatCount(done)} of ${formatCount(total)}, ${formatCount(rate)}/s${left}`
}
