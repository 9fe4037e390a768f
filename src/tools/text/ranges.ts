/** Shortens lists of bucket ranges for messages and tables. */
import {formatCount} from './units.ts'

/** Longer lists of ranges are for `--json`. */
const RANGES_CHARS_MAX = 60
/** Room for a suffix such as `,+999 more`. */
const MORE_CHARS = 10

/** The first ranges, if there are many. */
export function shortRanges(ranges: string, charsMax = RANGES_CHARS_MAX): string {
  if (ranges.length <= charsMax) return ranges
  const kept = ranges
    .slice(0, charsMax + 1)
    .split(',')
    .slice(0, -1)
  const count = ranges.split(',').length
  return kept.length === 0
    ? `${formatCount(count)} ranges`
    : `${kept.join(',')},+${formatCount(count - kept.length)} more`
}

/** Like `shortRanges`, for a column that is `chars` wide. */
export function rangesWithin(ranges: string, chars: number): string {
  const isWhole = ranges.length <= Math.min(chars, RANGES_CHARS_MAX)
  return isWhole ? ranges : shortRanges(ranges, Math.max(0, Math.min(chars - MORE_CHARS, RANGES_CHARS_MAX)))
}
