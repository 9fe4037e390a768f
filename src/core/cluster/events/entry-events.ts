/**
 * The events that follow from an entry of the Raft log. They depend only on the map and the entry, so all nodes derive
 * the same ones. To give a type of entry an event, add a case to `changeOf`. For a released type that needs a new
 * feature level: nodes of two versions would number their events differently.
 */
import type {Spread} from '../../../base/spread.ts'
import {formatAddress} from '../../../base/address.ts'
import {DEFAULT_USER} from '../../../base/user-names.ts'
import {PHASE_WORDS} from '../../../protocol/migration.ts'
import {restoreInWords} from '../../../protocol/restore.ts'
import {formatEvents} from '../../storage/changes/events.ts'
import {MEMBER_ENTRIES, type ApplyResult, type ClusterMap} from '../map/cluster-map.ts'
import {MemberEvents} from './member-events.ts'
import {aboutBuckets, aboutNode, countText, listText, nameText} from './wording.ts'
import type {EventFacts} from '../../../base/monitoring/cluster-event.ts'
import type {Catalog} from '../map/catalog.ts'
import type {MapEntry} from '../map/entry.ts'
import type {Stamp} from '../map/stamp.ts'

type CatalogBefore = Pick<Catalog, 'version' | 'users' | 'settings' | 'migration' | 'restore'>

const DATABASE_EVENTS = 'notify-keyspace-events of the databases'

/** Applies the entry to the map. An entry that is refused or repeated has no events. */
export function applyWithEvents(
  map: ClusterMap,
  entry: MapEntry,
  stamp: Stamp,
): {readonly result: ApplyResult; readonly events: readonly EventFacts[]} {
  const members = MEMBER_ENTRIES.has(entry.type) ? new MemberEvents(map, entry, stamp) : null
  const {version, users, settings, migration, restore} = map.catalog
  const result = map.apply(entry)
  if (!result.changed && map.catalog.version === version) return {result, events: []}
  const change = changeOf(entry, map, {version, users, settings, migration, restore}, result)
  const {by} = stamp
  return {result, events: [...(members?.list() ?? []), ...(change ? [{...change, ...(by && {by})}] : [])]}
}

/** Formats an assignment for the text of an event, such as `maxmemory to 100`. */
export function assignmentText(name: string, value: string): string {
  return `${name} to ${value === '' ? '""' : value}`
}

function changeOf(entry: MapEntry, map: ClusterMap, before: CatalogBefore, {buckets}: ApplyResult): EventFacts | null {
  switch (entry.type) {
    case 'restore':
    case 'accept-loss': {
      const member = map.member(entry.node)!
      const what = entry.type === 'restore' ? 'from a file' : 'empty: the loss was accepted'
      const text = `${formatAddress(member)} serves ${countText(buckets.length, 'lost bucket')} again, ${what}`
      return {kind: 'buckets-restored', text, ...aboutNode(member), cause: entry.type, ...aboutBuckets(buckets)}
    }
    case 'users':
      return usersChange(entry, before)
    case 'settings':
      return settingsChange(entry, before)
    case 'migration': {
      const {phase, source} = entry.migration
      const text = `Migration from ${source}: ${PHASE_WORDS[phase]}`
      return phase === before.migration?.phase ? null : {kind: 'migration', text, cause: phase}
    }
    case 'restoration':
      return restoreChange(entry, before)
    case 'spread':
      return spreadChange(entry.spread)
    case 'database-events':
      if (entry.bits === 0) return setting([DATABASE_EVENTS], 'Unset')
      return setting([assignmentText(DATABASE_EVENTS, formatEvents(entry.bits))])
    case 'fsync':
      return setting([assignmentText('fsync', entry.mode)])
    case 'replicas':
      return setting([assignmentText('replicas', String(entry.count))])
    case 'level':
      return setting([assignmentText('the feature level', String(entry.level))])
    default:
      return null
  }
}

function restoreChange(entry: Extract<MapEntry, {type: 'restoration'}>, before: CatalogBefore): EventFacts | null {
  const restore = entry.restore ?? before.restore
  if (restore === null || (entry.restore && before.restore)) return null
  const cause = entry.restore ? 'started' : entry.isAborted ? 'aborted' : 'finished'
  return {kind: 'restore', text: `Restore of ${restoreInWords(restore)} was ${cause}`, cause}
}

function spreadChange(spread: Spread | null): EventFacts | null {
  if (spread !== null && spread.phase !== 'checking' && spread.phase !== 'done') return null
  const cause = spread === null ? 'aborted' : spread.phase === 'done' ? 'finished' : 'started'
  return {kind: 'setting', text: `Spreading a database was ${cause}`, cause}
}

function setting(changes: readonly string[], verb: 'Set' | 'Unset' = 'Set'): EventFacts {
  return {kind: 'setting', text: `${verb} ${changes.join(', ')} for the cluster`}
}

/** Returns the event of a `settings` entry. Such an entry either sets values or only removes some. */
function settingsChange(
  {added, removed}: Extract<MapEntry, {type: 'settings'}>,
  before: CatalogBefore,
): EventFacts | null {
  if (added.length === 0) return setting(removed, 'Unset')
  const changed = added.filter(
    ({name, value}) => !before.settings.some((old) => old.name === name && old.value === value),
  )
  return changed.length === 0 ? null : setting(changed.map(({name, value}) => assignmentText(name, value)))
}

/** Returns the event of a `users` entry. The text names the users, but never their rules or passwords. */
function usersChange({added, removed}: Extract<MapEntry, {type: 'users'}>, before: CatalogBefore): EventFacts | null {
  const names = new Set(added.map(({name}) => name))
  const old = new Map(before.users.filter(({name}) => names.has(name)).map((user) => [user.name, JSON.stringify(user)]))
  const differing = added.filter((user) => old.get(user.name) !== JSON.stringify(user)).map(({name}) => name)
  const groups = {
    created: differing.filter((name) => !old.has(name) && name !== DEFAULT_USER),
    changed: differing.filter((name) => old.has(name) || name === DEFAULT_USER),
    deleted: removed.filter((name) => !names.has(name)),
  }
  const sentences = Object.entries(groups)
    .filter(([, users]) => users.length > 0)
    .map(([verb, users]) =>
      users.length === 1
        ? `User ${nameText(users[0]!)} was ${verb}`
        : `Users ${listText(users.map(nameText))} were ${verb}`,
    )
  return sentences.length === 0 ? null : {kind: 'user', text: sentences.join('. ')}
}
