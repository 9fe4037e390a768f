/**
 * A cluster may have one *spread* database. It has no prefix: its keys are those of the cluster port, in all buckets.
 * The stored keys of the other databases share that key space, so no key of the spread database may begin with another
 * database's tag.
 *
 * `kv database spread` takes a database through these phases:
 *
 *   checking   it is still ordinary, and takes no writes. Nothing is copied yet
 *   copying    the same, and its keys are being copied to their own names
 *   moving     it takes no reads either, so its old keys may be deleted
 *   cleaning   it is spread, and its old keys are still there
 *   done
 */
import {DATABASES_MAX} from '../constants.ts'
import {bucketsWhere} from './bucket-ranges.ts'
import {NO_TAG, prefixLength, tagBucket, tagOf} from './database-tag.ts'

/** Stands for the spread database where a tag names a database. No key has it. */
export const SPREAD_TAG = DATABASES_MAX
export const SPREAD_PHASES = ['checking', 'copying', 'moving', 'cleaning', 'done'] as const
export type SpreadPhase = (typeof SPREAD_PHASES)[number]

export interface Spread {
  /** The tag that the database had. SWAPDB still exchanges it with others. */
  readonly tag: number
  /** How many databases the cluster has. Their tags are the numbers below it. */
  readonly databases: number
  readonly phase: SpreadPhase
}

/** Determines which keys belong to which database. Both a catalog and a cluster's state have these fields. */
export interface DatabaseLayout {
  /** By index. A database that is missing has its index as tag. */
  readonly databaseTags?: readonly number[] | undefined
  readonly spread?: Spread | null | undefined
}

export function isSpread(value: unknown): value is Spread {
  if (typeof value !== 'object' || value === null) return false
  const {tag, databases, phase} = value as Spread
  const isInRange = Number.isInteger(tag) && Number.isInteger(databases) && tag >= 0 && tag < databases
  return isInRange && databases <= DATABASES_MAX && SPREAD_PHASES.includes(phase)
}

/** True once clients see the database as spread. */
export function isLive(spread: DatabaseLayout['spread']): spread is Spread & {readonly phase: 'cleaning' | 'done'} {
  return spread?.phase === 'done' || spread?.phase === 'cleaning'
}

/** True from the first phase until the old keys are gone. */
export function isConverting(spread: DatabaseLayout['spread']): boolean {
  return !!spread && spread.phase !== 'done'
}

export function tagOfDatabase({databaseTags, spread}: DatabaseLayout, index: number): number {
  const tag = databaseTags?.[index] ?? index
  return isLive(spread) && tag === spread.tag ? SPREAD_TAG : tag
}

export function databaseOfTag({databaseTags = [], spread}: DatabaseLayout, tag: number): number {
  const own = tag === SPREAD_TAG && spread ? spread.tag : tag
  return own < databaseTags.length ? databaseTags.indexOf(own) : own
}

/** The index of the database that is spread, or on its way there; null: there is none. */
export function spreadDatabase(layout: DatabaseLayout): number | null {
  return layout.spread ? databaseOfTag(layout, SPREAD_TAG) : null
}

/** The tag of the database that this stored key belongs to, or NO_TAG. Hot path. */
export function ownerOf(spread: DatabaseLayout['spread'], bytes: Uint8Array, from = 0, length = bytes.length): number {
  return ownerOfTag(spread, tagOf(bytes, from, length))
}

/** The same for a key that begins with this tag, or with none. */
export function ownerOfTag(spread: DatabaseLayout['spread'], tag: number): number {
  if (!isLive(spread)) return tag
  if (tag === NO_TAG || tag >= spread.databases) return SPREAD_TAG
  return tag !== spread.tag ? tag : spread.phase === 'done' ? SPREAD_TAG : NO_TAG
}

/** Bytes before the name, in a stored key of the database with this tag. */
export function hiddenBytes(tag: number, bytes: Uint8Array, from = 0): number {
  return tag === SPREAD_TAG || tag === NO_TAG ? 0 : prefixLength(bytes, from)
}

/** The buckets in which the database with this tag has keys. Without a tag: all. */
export function bucketsOfTag(tag = SPREAD_TAG): number[] {
  return tag === SPREAD_TAG ? bucketsWhere(() => true) : [tagBucket(tag)]
}
