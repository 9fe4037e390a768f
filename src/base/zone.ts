/**
 * A zone is a machine, a rack, an availability zone, or anything else that fails as a whole. The planner spreads each
 * bucket's copies over zones, and the leader spreads the voters.
 */
import {sha1} from './native/sha1.ts'

const ZONE_CHARS_MAX = 64
const HASH_CHARS = 8
/** Kubernetes allows this for a machine's name, which the deployment files use as the zone. */
export const MACHINE_NAME_CHARS_MAX = 253

/** Control characters and line separators. */
const UNPRINTABLE = /[\p{C}\p{Zl}\p{Zp}]/u

/** True for a name that a zone may have. */
export function isZone(value: unknown): value is string {
  if (typeof value !== 'string' || value.length > ZONE_CHARS_MAX) return false
  return value.trim() !== '' && !UNPRINTABLE.test(value)
}

/** Older nodes ignore a name above ZONE_CHARS_MAX. So its end is replaced by a hash, which keeps names distinct. */
export function shortZone(name: string): string {
  if (name.length <= ZONE_CHARS_MAX) return name
  return `${name.slice(0, ZONE_CHARS_MAX - HASH_CHARS - 1).toWellFormed()}-${sha1(Buffer.from(name)).slice(0, HASH_CHARS)}`
}

/** The zone that a node names explicitly. Clients see only this one, and compare it with their own settings. */
export function namedZoneOf({zone}: {readonly zone?: unknown; readonly host: string}): string | undefined {
  return isZone(zone) ? zone : undefined
}

/**
 * The zone of a node: the one it names, or else its host. An invalid `zone` counts as no name. It cannot invalidate a
 * Raft entry, because older nodes do not check the field.
 */
export function zoneOf({zone, host}: {readonly zone?: unknown; readonly host: string}): string {
  return isZone(zone) ? zone : host
}
