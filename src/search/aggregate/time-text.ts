/** Writes and reads times in UTC, with the directives of C's strftime. */

// eslint-disable-next-line no-restricted-globals -- Only the calendar is used, never the clock.
const Calendar = Date
type Moment = InstanceType<typeof Calendar>

const MONTHS = 'January February March April May June July August September October November December'.split(' ')
const DAYS = 'Sunday Monday Tuesday Wednesday Thursday Friday Saturday'.split(' ')
const SHORTHANDS: Readonly<Record<string, string>> = {
  '%F': '%Y-%m-%d',
  '%T': '%H:%M:%S',
  '%X': '%H:%M:%S',
  '%R': '%H:%M',
  '%D': '%m/%d/%y',
  '%x': '%m/%d/%y',
  '%r': '%I:%M:%S %p',
  '%c': '%a %b %e %H:%M:%S %Y',
  '%h': '%b',
  '%n': '\n',
  '%t': '\t',
}
const DAY_MS = 86_400_000
const FORMAT_BYTES_MAX = 1024

const padded = (number: number, digits = 2): string => String(number).padStart(digits, '0')
const expanded = (format: string): string => format.replace(/%[^]/g, (directive) => SHORTHANDS[directive] ?? directive)

const WRITERS: Readonly<Record<string, (time: Moment) => string | number>> = {
  Y: (time) => time.getUTCFullYear(),
  y: (time) => padded(time.getUTCFullYear() % 100),
  m: (time) => padded(time.getUTCMonth() + 1),
  B: (time) => MONTHS[time.getUTCMonth()]!,
  b: (time) => MONTHS[time.getUTCMonth()]!.slice(0, 3),
  d: (time) => padded(time.getUTCDate()),
  e: (time) => String(time.getUTCDate()).padStart(2),
  j: (time) => padded(dayOfYear(time) + 1, 3),
  A: (time) => DAYS[time.getUTCDay()]!,
  a: (time) => DAYS[time.getUTCDay()]!.slice(0, 3),
  w: (time) => time.getUTCDay(),
  u: (time) => time.getUTCDay() || 7,
  U: (time) => padded(Math.floor((dayOfYear(time) + 7 - time.getUTCDay()) / 7)),
  W: (time) => padded(Math.floor((dayOfYear(time) + 8 - (time.getUTCDay() || 7)) / 7)),
  H: (time) => padded(time.getUTCHours()),
  I: (time) => padded(time.getUTCHours() % 12 || 12),
  p: (time) => (time.getUTCHours() < 12 ? 'AM' : 'PM'),
  M: (time) => padded(time.getUTCMinutes()),
  S: (time) => padded(time.getUTCSeconds()),
  s: (time) => time.getTime() / 1000,
  z: () => '+0000',
  Z: () => 'GMT',
  '%': () => '%',
}

/** The parts of a time that expressions can ask for. */
export const TIME_PARTS: Readonly<Record<string, (time: Moment) => number>> = {
  minute: (time) => time.setUTCSeconds(0) / 1000,
  hour: (time) => time.setUTCMinutes(0, 0) / 1000,
  day: (time) => time.setUTCHours(0, 0, 0) / 1000,
  month: (time) => Calendar.UTC(time.getUTCFullYear(), time.getUTCMonth()) / 1000,
  year: (time) => time.getUTCFullYear(),
  dayofweek: (time) => time.getUTCDay(),
  dayofmonth: (time) => time.getUTCDate(),
  dayofyear: dayOfYear,
  monthofyear: (time) => time.getUTCMonth(),
}

function dayOfYear(time: Moment): number {
  return Math.floor((time.getTime() - Calendar.UTC(time.getUTCFullYear(), 0)) / DAY_MS)
}

/** Null if the Unix time is outside the calendar. */
export function momentOf(seconds: number | null): Moment | null {
  const time = new Calendar(1000 * Math.trunc(seconds ?? Number.NaN))
  return Number.isNaN(time.getTime()) ? null : time
}

export function writeTime(time: Moment, format: string): string | null {
  if (format === '' || format.length > FORMAT_BYTES_MAX) return null
  return expanded(format).replace(/%([^])/g, (directive, letter: string) =>
    String(WRITERS[letter]?.(time) ?? directive),
  )
}

/** The lowest and highest number of each directive. */
const RANGES: Readonly<Record<string, readonly [number, number]>> = {
  Y: [0, 9999],
  y: [0, 99],
  m: [1, 12],
  d: [1, 31],
  e: [1, 31],
  j: [1, 366],
  H: [0, 23],
  I: [1, 12],
  M: [0, 59],
  S: [0, 61],
  s: [0, 1e12],
}
const NAMES: Readonly<Record<string, readonly string[]>> = {B: MONTHS, b: MONTHS, A: DAYS, a: DAYS, p: ['AM', 'PM']}

/** Unix seconds, or null if the text does not have the format. */
export function readTime(text: string, format: string): number | null {
  if (format.length > FORMAT_BYTES_MAX) return null
  const read: Record<string, number | undefined> = {}
  let rest = text
  for (const [token, letter = ''] of expanded(format).matchAll(/%([^])|[^]/g)) {
    const found = readToken(rest, token, letter)
    if (found === null) return null
    rest = rest.slice(found.length)
    read[letter] = found.value
  }
  const {Y, y, m, B, b, d, e, j, H, I = 0, p = 1, M = 0, S = 0, s} = read
  const year = Y ?? (y === undefined ? 1900 : y + (y < 69 ? 2000 : 1900))
  return s ?? Calendar.UTC(year, (m ?? B ?? b ?? 1) - 1, d ?? e ?? j ?? 0, H ?? (I % 12) + 12 * (p - 1), M, S) / 1000
}

function readToken(text: string, token: string, letter: string): {length: number; value?: number} | null {
  const [range, names] = [RANGES[letter], NAMES[letter]]
  if (range) {
    const digits = new RegExp(`^ *\\d{1,${String(range[1]).length}}`).exec(text)?.[0]
    const value = Number(digits)
    return value >= range[0] && value <= range[1] ? {length: digits!.length, value} : null
  }
  if (names) {
    const spellings = [...names, ...names.map((name) => name.slice(0, 3))]
    const place = spellings.findIndex((name) => text.slice(0, name.length).toLowerCase() === name.toLowerCase())
    return place < 0 ? null : {length: spellings[place]!.length, value: (place % names.length) + 1}
  }
  if (token.trim() === '') return {length: text.length - text.trimStart().length}
  return text.startsWith(token === '%%' ? '%' : token) ? {length: 1} : null
}
