/**
 * The cluster map as JSON, in which adjacent buckets with the same state are one item. The parser is strict and throws
 * on invalid input.
 */
import {LEVEL_FIRST} from '../../../base/feature-level.ts'
import {BUCKET_COUNT, EPOCH_MAX, MEMBERS_MAX} from '../../../constants.ts'
import {COPIES_MAX, NO_NODE} from './layout.ts'
import {parseEntry} from './entry.ts'
import {type FsyncMode} from '../../../base/fsync-mode.ts'
import {isLeaseTerms, type LeaseTerms} from './lease-terms.ts'
import {LONG_LEASE} from './replay-rules.ts'
import {checkMap} from './member-loss.ts'
import {isWeightList, NO_WEIGHTS, withWeights, type Weight, type Weights} from './weights.ts'
import {Catalog, isCatalogSnapshot, type CatalogSnapshot} from './catalog.ts'
import {History, isHistorySnapshot, type HistorySnapshot} from './history.ts'
import {parseBuckets} from '../../../base/bucket-ranges.ts'
import {STOPS, type Absence, type Member} from './member.ts'
import type {MapState} from './map-state.ts'

/** [first, last, epoch, copies, syncing, target, assignment] */
type Run = readonly [number, number, number, readonly number[], number, number, number]

type StoredMember = Omit<Member, 'index'> & {readonly slot: number}

interface Snapshot {
  readonly clusterId: string
  readonly replicas: number
  /** Omitted at the first feature level. */
  readonly level?: number
  /** Omitted if false. */
  readonly wantsPassword?: boolean
  /** Omitted if it is `everysec`. */
  readonly fsync?: FsyncMode
  /** Omitted if it is LONG_LEASE. */
  readonly lease?: LeaseTerms
  /** `marks` and `givenUp` are omitted if the cluster never had a forced recovery. */
  readonly marks?: readonly string[]
  readonly givenUp?: readonly string[]
  /** Omitted if no bucket is heavy. */
  readonly weights?: readonly Weight[]
  /** Omitted if the catalog was never used. */
  readonly catalog?: CatalogSnapshot | undefined
  /** Omitted if the history is empty. */
  readonly history?: HistorySnapshot | undefined
  readonly revision: number
  readonly isBalancing: boolean
  readonly members: readonly (StoredMember | null)[]
  readonly runs: readonly Run[]
}

export function writeSnapshot(map: MapState): string {
  const {clusterId, replicas, level, revision, isBalancing} = map
  const members = map.members.map((member) => member && (renamed(member, 'index', 'slot') as StoredMember))
  const runs: Run[] = []
  for (let first = 0; first < BUCKET_COUNT;) {
    let last = first
    while (last + 1 < BUCKET_COUNT && isSameLine(map, first, last + 1)) last++
    const {epoch, syncing, target, assignment} = map
    runs.push([first, last, epoch[first]!, map.copies(first), syncing[first]!, target[first]!, assignment[first]!])
    first = last + 1
  }
  const raised = {
    ...(level !== LEVEL_FIRST && {level}),
    ...(map.wantsPassword && {wantsPassword: true}),
    ...(map.fsync !== 'everysec' && {fsync: map.fsync}),
    ...(map.lease.grantMs !== LONG_LEASE.grantMs && {lease: map.lease}),
    ...(map.marks.length > 0 && {marks: map.marks, givenUp: map.givenUp}),
    ...(map.weights.size > 0 && {weights: [...map.weights.values()]}),
    catalog: map.catalog.toSnapshot(),
    history: map.history.toSnapshot(),
  }
  const snapshot: Snapshot = {clusterId, replicas, ...raised, revision, isBalancing, members, runs}
  return JSON.stringify(snapshot)
}

/** Renames a field and keeps its position, so that all versions write the same JSON. */
function renamed(member: object, from: string, to: string): object {
  return Object.fromEntries(Object.entries(member).map(([name, value]) => [name === from ? to : name, value]))
}

function isSameLine(map: MapState, a: number, b: number): boolean {
  if (map.epoch[a] !== map.epoch[b] || map.syncing[a] !== map.syncing[b] || map.target[a] !== map.target[b])
    return false
  if (map.assignment[a] !== map.assignment[b]) return false
  for (let i = 0; i < COPIES_MAX; i++) {
    if (map.inSync[a * COPIES_MAX + i] !== map.inSync[b * COPIES_MAX + i]) return false
  }
  return true
}

/** Fills an empty map. */
export function readSnapshot(map: MapState, text: string): void {
  const snapshot = JSON.parse(text) as Snapshot
  const {clusterId, replicas, level = LEVEL_FIRST, revision, isBalancing, members, runs} = snapshot
  const {wantsPassword = false, fsync = 'everysec', lease = LONG_LEASE, marks = [], givenUp = []} = snapshot
  must(typeof clusterId === 'string' && Number.isInteger(replicas) && Number.isInteger(revision), 'its head')
  must(isReplicas(replicas) && isLevel(level) && revision >= 0 && typeof isBalancing === 'boolean', 'its settings')
  must(typeof wantsPassword === 'boolean', 'its password')
  must(parseEntry(JSON.stringify({type: 'fsync', mode: fsync})) !== null, 'its fsync')
  must(isLeaseTerms(lease), 'its lease')
  must(isPast(marks, givenUp), 'its past')
  must(Array.isArray(members) && members.length <= MEMBERS_MAX && Array.isArray(runs), 'its lists')
  map.clusterId = clusterId
  map.replicas = replicas
  map.level = level
  map.wantsPassword = wantsPassword
  map.fsync = fsync
  map.lease = lease
  map.marks = marks
  map.givenUp = givenUp
  map.revision = revision
  map.isBalancing = isBalancing
  members.forEach((stored, index) => {
    const member = stored === null ? null : (renamed(stored, 'slot', 'index') as Member)
    must(member === null || (member.index === index && isMember(member)), `member ${index}`)
    map.members.push(member)
  })
  map.weights = readWeights(snapshot)
  must(snapshot.catalog === undefined || isCatalogSnapshot(snapshot.catalog), 'its scripts')
  map.catalog = new Catalog(snapshot.catalog)
  must(snapshot.history === undefined || isHistorySnapshot(snapshot.history), 'its history')
  map.history = new History(snapshot.history)
  let next = 0
  for (const run of runs) next = readRun(map, run, next)
  must(next === BUCKET_COUNT, 'the number of its buckets')
  checkMap(map)
}

function readWeights({weights = []}: Snapshot): Weights {
  must(isWeightList(weights), 'its weights')
  return withWeights(NO_WEIGHTS, weights)
}

function readRun(map: MapState, run: Run, next: number): number {
  const [first, last, epoch, copies, syncing, target, assignment] = run
  must(first === next && Number.isInteger(last) && last >= first && last < BUCKET_COUNT, `bucket ${next}`)
  must(Array.isArray(copies) && Number.isInteger(epoch) && epoch >= 0 && epoch <= EPOCH_MAX, `bucket ${first}`)
  const indexes = [...copies, syncing, target]
  const isKnown = (index: number): boolean => index === NO_NODE || Boolean(map.members[index])
  must(copies.length <= COPIES_MAX && indexes.every(isKnown), `the line of bucket ${first}`)
  must(!copies.includes(NO_NODE), `a copy of bucket ${first}`)
  must(
    Number.isInteger(assignment) && assignment >= 0 && assignment <= map.revision,
    `an assignment of bucket ${first}`,
  )
  map.epoch.fill(epoch, first, last + 1)
  map.assignment.fill(assignment, first, last + 1)
  map.syncing.fill(syncing, first, last + 1)
  map.target.fill(target, first, last + 1)
  for (let bucket = first; bucket <= last; bucket++) map.setCopies(bucket, copies[0] ?? NO_NODE, copies)
  return last + 1
}

function isReplicas(count: number): boolean {
  return parseEntry(JSON.stringify({type: 'replicas', count})) !== null
}

function isPast(marks: readonly string[], nodes: readonly string[]): boolean {
  const isEntry = (mark: string): boolean =>
    parseEntry(JSON.stringify({type: 'given-up', nodes: [], older: [], mark})) !== null
  return (
    Array.isArray(marks) && marks.every(isEntry) && Array.isArray(nodes) && nodes.every((id) => typeof id === 'string')
  )
}

function isLevel(level: number): boolean {
  return parseEntry(JSON.stringify({type: 'level', level})) !== null
}

function isMember(member: Member): boolean {
  const isEntry = parseEntry(JSON.stringify({type: 'joined', member})) !== null
  const {isRecovering = false, hasBadDisk = false, stop, absence} = member
  return (
    isEntry &&
    (stop === undefined || STOPS.includes(stop)) &&
    (absence === undefined || isAbsence(absence)) &&
    [member.isDown, member.isLeaving, member.isLogOn, isRecovering, hasBadDisk].every((is) => typeof is === 'boolean')
  )
}

function isAbsence({copies, masters, waitMs, since = 0}: Absence): boolean {
  const isRanges = (text: unknown): boolean => typeof text === 'string' && parseBuckets(text) !== null
  return isRanges(copies) && isRanges(masters) && Number.isSafeInteger(waitMs) && Number.isSafeInteger(since)
}

function must(condition: boolean, what: string): void {
  if (!condition) throw new Error(`a snapshot of the cluster map is damaged: ${what}`)
}
