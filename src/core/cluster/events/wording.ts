/** Words and fields that the events of all kinds share. */
import {formatAddress} from '../../../base/address.ts'
import {formatBuckets} from '../../../base/bucket-ranges.ts'
import {DEFAULT_USER} from '../../../base/user-names.ts'
import type {EventFacts} from '../../../base/monitoring/cluster-event.ts'
import type {MemberInfo} from '../map/member.ts'

const RANGES_CHARS_MAX = 120
const NAMES_MAX = 4

export function aboutNode(member: MemberInfo): {readonly node: string; readonly nodeId: string} {
  return {node: formatAddress(member), nodeId: member.id}
}

/** `buckets` must be in ascending order. */
export function aboutBuckets(buckets: readonly number[]): Pick<EventFacts, 'bucketCount' | 'buckets'> {
  const ranges = formatBuckets(buckets)
  return {bucketCount: buckets.length, ...(ranges.length <= RANGES_CHARS_MAX && {buckets: ranges})}
}

/** Formats a count with its noun, such as `1 bucket` or `5,461 buckets`. */
export function countText(count: number, noun: string): string {
  return `${String(count).replace(/\B(?=(\d{3})+$)/g, ',')} ${noun}${count === 1 ? '' : 's'}`
}

export function durationText(ms: number): string {
  if (ms < 1_000) return `${ms} ms`
  if (ms < 120_000) return `${(ms / 1_000).toFixed(1)} s`
  return ms < 7_200_000 ? `${Math.round(ms / 60_000)} min` : `${Math.round(ms / 3_600_000)} h`
}

/** Joins names as `a, b and c`, or as `a, b, c, d and 7 more`. */
export function listText(names: readonly string[]): string {
  const shown =
    names.length > NAMES_MAX + 1 ? [...names.slice(0, NAMES_MAX), `${names.length - NAMES_MAX} more`] : names
  return shown.length < 2 ? shown.join('') : `${shown.slice(0, -1).join(', ')} and ${shown.at(-1)!}`
}

/** Decodes a name as UTF-8. The engine stores names with one character for each byte. */
export function nameText(name: string): string {
  return Buffer.from(name, 'latin1').toString()
}

/** Formats a client as `user@address`, for an event's `by` field. */
export function clientText({
  user,
  address,
}: {
  readonly user: {readonly name: string} | null
  readonly address: string
}): string {
  return `${nameText(user?.name ?? DEFAULT_USER)}@${address}`
}
