/** Flags of the commands that read data logs: times, buckets, keys. */
import {matchesGlob} from '../../base/glob.ts'
import {KvError} from '../../errors.ts'
import {requireBuckets} from '../../tools/cluster/cluster-state.ts'
import {cleanTyped} from '../../tools/text/pasted-text.ts'
import {parseDurationMs} from '../../tools/text/units.ts'

const ISO = /^(\d{4})-(\d{2})-(\d{2})(?:[T ](\d{2}:\d{2}(?::\d{2}(?:\.\d{1,3})?)?))?\s*(Z|UTC|GMT|[+-]\d{2}:?\d{2})?$/i
/**
 * Current Unix times have exactly this many digits. Other lengths are more likely a mistake, or a date without dashes.
 */
const UNIX_MS = /^\d{13}$/
const UNIX_S = /^\d{10}$/

/**
 * Unix ms of `2026-11-22T10:00:00Z`, `2026-11-22 10:00` (UTC unless it says otherwise), of Unix time in milliseconds or
 * seconds, or of `5 min`, `1h30m`, which mean that long ago. Errors: E_USAGE.
 */
export function requireTime(flag: string, text: string): number {
  const time = fixedTime(flag, text) ?? agoOf(text)
  if (time !== undefined) return time
  throw new KvError(
    'E_USAGE',
    `--${flag} wants a time such as 2026-11-22T10:00:00Z, 2h (an age) or Unix milliseconds, not "${text}".`,
  )
}

/** As `requireTime`, for a command that must mean the same when it is typed once more. Errors: E_USAGE. */
export function requireFixedTime(flag: string, text: string): number {
  const time = requireTime(flag, text)
  if (fixedTime(flag, text) !== undefined) return time
  const hint = `Write --${flag} ${new Date(time).toISOString()}, so that the same command can resume after an interruption.`
  throw new KvError('E_USAGE', `"${text}" ago means a different time on every run.`, hint)
}

function agoOf(text: string): number | undefined {
  const typed = cleanTyped(text).replace(/\s+ago$/i, '')
  // A bare number is a Unix time or a mistake, never an age.
  const ms = /^[\d.]*$/.test(typed) ? undefined : parseDurationMs(typed)
  return ms === undefined ? undefined : Date.now() - ms
}

/** Returns undefined if the text is not an absolute time. Errors: E_USAGE for a day that is not in the calendar. */
function fixedTime(flag: string, text: string): number | undefined {
  const typed = cleanTyped(text)
  if (UNIX_MS.test(typed)) return Number(typed)
  if (UNIX_S.test(typed)) return Number(typed) * 1_000
  const [, year, month, day, clock = '00:00', zone = 'Z'] = ISO.exec(typed) ?? []
  const time = Date.parse(`${year}-${month}-${day}T${clock}${/^[zug]/i.test(zone) ? 'Z' : zone}`)
  if (Number.isNaN(time)) return undefined
  // Date.parse rolls over: 31 November would become 1 December.
  const {daysInMonth} = Temporal.PlainYearMonth.from(`${year}-${month}`)
  if (Number(day) <= daysInMonth) return time
  throw new KvError('E_USAGE', `--${flag} ${text}: there is no such day, ${year}-${month} has ${daysInMonth}.`)
}

/** Errors: E_USAGE. */
export function timeOf(flag: string, text: string | undefined): number | undefined {
  return text === undefined ? undefined : requireTime(flag, text)
}

/** Errors: E_USAGE. */
export function bucketsOf(text: string | undefined): ReadonlySet<number> | undefined {
  return text === undefined ? undefined : new Set(requireBuckets(text))
}

/** Returns a function that tests a key against the glob, or undefined if all keys match. */
export function keyMatcher(glob: string | undefined): ((key: Buffer) => boolean) | undefined {
  if (glob === undefined) return undefined
  const pattern = Buffer.from(glob)
  return (key) => matchesGlob(pattern, key)
}
