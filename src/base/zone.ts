/**
 * A zone is a machine, a rack, an availability zone, or anything else that fails as a whole. The planner spreads each
 * bucket's copies over zones, and the leader spreads the voters.
 */
import {sha1} from './sha1.ts'

const ZONE_CHARS_MAX = 64
const HASH_CHARS = 8
/** Kubernetes allows this for a machine's name, which the deployment files use as the zone. */
export const MACHINE_NAME_CHARS_MAX = 253

/** Control characters, and what ends a line. */
const UNPRINTABLE = /[\p{C}\p{Zl}\p{Zp}]/u

/** True for a name that a zone may have. */
export function isZone(value: unknown): value is string {
  if (typeof value !== 'string' || value.length > ZONE_CHARS_MAX) return false
  return value.trim() !== '' && !UNPRINTABLE.test(value)
}

/** Older nodes ignore a longer name. So its end becomes a hash, and different names stay different. */
export function shortZone(name: string): string {
  if (name.length <= ZONE_CHARS_MAX) return name
  return `${name.slice(0, ZONE_CHARS_MAX - HASH_CHARS - 1).toWellFormed()}-${sha1(Buffer.from(name)).slice(0, HASH_CHARS)}`
}

/** The zone that a node names. Clients are told only this: they compare it with a name from their own settings. */
export function namedZoneOf({zone}: {readonly zone?: unknown; readonly host: string}): string | undefined {
  return isZone(zone) ? zone : undefined
}

/**
 * The zone of a node: the one it names, or else its host. Entries with any other value hold (older nodes look at none),
 * so that counts as no name.
 */
export function zoneOf({zone, host}: {readonly zone?: unknown; readonly host: string}): string {
  return isZone(zone) ? zone : host
}
